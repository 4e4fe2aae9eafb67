# `orders` stores each order and publishes it through an outbox. `billing` writes an invoice for it.
# Build the jars with `mvn package`. PROFILE=fixed selects the relay without the bug.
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

  db:
    image: postgres:15
    environment:
      POSTGRES_USER: shop
      POSTGRES_PASSWORD: only-an-example
    volumes: ["data:/var/lib/postgresql/data"]
    restart: always
    healthcheck:
      test: [CMD, pg_isready, -h, localhost, -U, shop]
      interval: 1s

  orders:
    build: orders
    ports: ["8080:8080"]
    restart: always
    environment:
      SPRING_PROFILES_ACTIVE: ${PROFILE:-default}
      SPRING_KAFKA_BOOTSTRAP_SERVERS: kafka:29092
      SPRING_DATASOURCE_URL: jdbc:postgresql://db/shop?currentSchema=orders
      SPRING_DATASOURCE_USERNAME: shop
      SPRING_DATASOURCE_PASSWORD: only-an-example
    depends_on:
      kafka: { condition: service_started }
      db: { condition: service_healthy }

  billing:
    build: billing
    restart: always
    environment:
      SPRING_KAFKA_BOOTSTRAP_SERVERS: kafka:29092
      SPRING_DATASOURCE_URL: jdbc:postgresql://db/shop?currentSchema=billing
      SPRING_DATASOURCE_USERNAME: shop
      SPRING_DATASOURCE_PASSWORD: only-an-example
    depends_on:
      kafka: { condition: service_started }
      db: { condition: service_healthy }

volumes:
  data:
