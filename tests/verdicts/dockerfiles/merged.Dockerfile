FROM scratch
WORKDIR /app
COPY shared /app/shared
COPY worker .
COPY overrides/ ./
COPY config/prod.txt config/active.txt
COPY config/*.txt /etc/shop/
COPY ["config/dev.txt", "notes/"]
COPY config/de?.txt optional* ./
CMD ["ignored"]
ENTRYPOINT ["echo"]
CMD one "two"
