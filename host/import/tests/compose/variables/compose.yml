services:
  map:
    image: apache/kafka:${TAG}
    env_file: [kafka.env, { path: missing.env, required: false }]
    environment:
      OVERRIDDEN: own
      OVERRIDDEN_TOO: own
      CERT:
      NOWHERE:
      LITERAL: $LITERAL
      DEFAULTS: ${UNSET:-a} ${UNSET-b} ${EMPTY:-c} ${EMPTY-d}. ${UNSET:-${UNSET:-${N}}}
      OTHERS: ${N:+e} ${EMPTY:+f} ${EMPTY+g} ${UNSET+h} ${N:?needed}
      SIGNS: $$N $N$$ 5$ ${UNSET}.
  list:
    image: apache/kafka
    deploy: { replicas: "${N}" }
    environment: [OF_SHELL, HASH, "A=${OF_SHELL}=b", EMPTY=]
