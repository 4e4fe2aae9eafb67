services:
  first:
    image: apache/kafka
    env_file: own.env
    environment: [OUTER, INNER, BOTH]
