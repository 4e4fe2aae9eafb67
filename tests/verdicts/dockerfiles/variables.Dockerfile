ARG BASE=scratch
ARG GLOBAL=global
ARG HIDDEN=hidden
FROM ${BASE} AS first
ENV INHERITED=yes
FROM first
ARG GLOBAL
ARG GIVEN=default
ARG OWN=own
ENV A=1 B="two words" C='$A' D=escaped\ space
env OLD the old form
ENV A=2 EARLIER=$A
ENV USED=${GLOBAL}-${GIVEN}-$OWN UNSEEN=x${HIDDEN}x
ENV DEFAULT=${NONE:-"a b"} OTHER=${A:+set} DOLLAR=\$A \
    # a comment within

    LAST="quote \" inside"
WORKDIR /srv
WORKDIR ${OWN}/../work
STOPSIGNAL SIGQUIT
CMD ["echo", "$A", "two words"]
