FROM scratch AS Sources
WORKDIR /src
COPY worker/ ./
COPY shared lib/shared
CMD ["dropped"]
FROM scratch
COPY config /settings
FROM Sources AS unused
COPY overrides .
FROM scratch AS base
CMD ["dropped"]
FROM base
WORKDIR /opt/shop/run
COPY --from=Sources /src ./
COPY --from=1 /settings/prod.txt ../prod.txt
COPY --from=Sources /src/lib/*/names.txt names.txt
ENTRYPOINT ["echo", "entry"]
