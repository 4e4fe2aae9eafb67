# An API takes orders and publishes them in Avro. A consumer books them in PostgreSQL.
services:
  kafka:
    image: apache/kafka:4.3.1
    environment:
      KAFKA_NODE_ID: 1
      KAFKA_PROCESS_ROLES: broker,controller
      KAFKA_LISTENERS: PLAINTEXT://:29092,CONTROLLER://:9093
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://kafka:29092
      KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
      KAFKA_CONTROLLER_QUORUM_VOTERS: 1@kafka:9093
      KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 1

  registry:
    image: confluentinc/cp-schema-registry:8.0.0
    environment:
      SCHEMA_REGISTRY_HOST_NAME: registry
      SCHEMA_REGISTRY_KAFKASTORE_BOOTSTRAP_SERVERS: kafka:29092
    depends_on: [kafka]

  db:
    image: postgres:15
    environment:
      POSTGRES_USER: shop
      POSTGRES_HOST_AUTH_METHOD: trust
    volumes: ["data:/var/lib/postgresql/data"]
    healthcheck:
      test: [CMD, pg_isready, -h, localhost, -U, shop]
      interval: 1s

  migrate:
    image: postgres:15
    command: psql -h db -U shop -c "create table if not exists orders (id text primary key, item text)"
    depends_on:
      db: { condition: service_healthy }

  api:
    build: .
    command: python api.py
    ports: ["8000:8000"]
    restart: always
    environment:
      KAFKA: kafka:29092
      REGISTRY: http://registry:8081
    depends_on: [kafka, registry]

  booker:
    build: .
    command: python booker.py
    restart: always
    environment:
      KAFKA: kafka:29092
      DATABASE: host=db user=shop connect_timeout=5
    depends_on:
      migrate: { condition: service_completed_successfully }

volumes:
  data:
