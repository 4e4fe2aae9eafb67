FROM eclipse-temurin:25-jre
WORKDIR /app
COPY target/billing.jar app.jar
ENTRYPOINT ["java", "-jar", "app.jar"]
