// Writes and reads a value with Confluent's serializers, in each format and with each way to find a schema. Prints the
// header and the value of each record. The argument is the registry's URL.
//
// Each serializer has its own client, so all that it knows comes from the registry.

import com.fasterxml.jackson.databind.ObjectMapper;
import com.google.api.LabelDescriptor;
import com.google.api.MetricDescriptor;
import com.google.protobuf.Message;
import io.confluent.kafka.schemaregistry.client.rest.RestService;
import io.confluent.kafka.schemaregistry.client.rest.entities.Metadata;
import io.confluent.kafka.schemaregistry.client.rest.entities.requests.RegisterSchemaRequest;
import io.confluent.kafka.schemaregistry.client.rest.exceptions.RestClientException;
import io.confluent.kafka.schemaregistry.json.JsonSchemaUtils;
import io.confluent.kafka.serializers.KafkaAvroDeserializer;
import io.confluent.kafka.serializers.KafkaAvroSerializer;
import io.confluent.kafka.serializers.json.KafkaJsonSchemaDeserializer;
import io.confluent.kafka.serializers.json.KafkaJsonSchemaSerializer;
import io.confluent.kafka.serializers.protobuf.KafkaProtobufDeserializer;
import io.confluent.kafka.serializers.protobuf.KafkaProtobufSerializer;
import io.confluent.kafka.serializers.schema.id.HeaderSchemaIdSerializer;
import org.apache.avro.Schema;
import org.apache.avro.generic.GenericRecordBuilder;
import org.apache.kafka.common.header.internals.RecordHeaders;
import org.apache.kafka.common.serialization.Deserializer;
import org.apache.kafka.common.serialization.Serializer;

record Format(
    String name, Supplier<Serializer<?>> writer, Supplier<Deserializer<?>> reader, Object sent, Object read) {}

static final String AVRO = """
    {"type": "record", "name": "Order", "namespace": "shop", "z": 1, "a": 2, "fields": [
      {"name": "item", "type": {"type": "string", "avro.java.string": "String"}, "doc": "what was bought"},
      {"name": "price", "type": "double", "default": 0}]}""";
static final String JSON = """
    {"type": "object", "properties": {"item": {"type": "string"}}, "additionalProperties": false}""";
static final String HEADER = "value.schema.id.serializer=" + HeaderSchemaIdSerializer.class.getName();
static final String LOOKUP = "auto.register.schemas=false";

void main(String[] arguments) throws Exception {
    var avro = new GenericRecordBuilder(new Schema.Parser().parse(AVRO)).set("item", "tea").build();
    var json = Map.of("item", "tea");
    var enveloped = JsonSchemaUtils.envelope(new ObjectMapper().readTree(JSON), new ObjectMapper().valueToTree(json));
    // The file of this message has maps, enums, options, and imports with and without a reference.
    var label = LabelDescriptor.newBuilder().setKey("a");
    var metric = MetricDescriptor.newBuilder().setName("orders").addLabels(label).build();
    var formats = List.of(
        new Format("avro", KafkaAvroSerializer::new, KafkaAvroDeserializer::new, avro, avro),
        new Format("json", KafkaJsonSchemaSerializer::new, KafkaJsonSchemaDeserializer::new, enveloped, json),
        new Format("protobuf", KafkaProtobufSerializer::new, KafkaProtobufDeserializer::new, metric, metric));
    for (var format : formats) {
        // Each format has contexts of its own, so the ids do not depend on what else the registry holds.
        var url = arguments[0] + "/contexts/.java-" + format.name();
        roundTrip(format, url, "default");
        roundTrip(format, url, "header", HEADER);
        roundTrip(format, url, "lookup", LOOKUP);
        roundTrip(format, url, "lookup with header", LOOKUP, HEADER);
        roundTrip(format, url, "latest", LOOKUP, "use.latest.version=true");
        roundTrip(format, url, "normalized lookup", LOOKUP, "normalize.schemas=true");
        roundTrip(format, url + "-normalized", "normalized", "normalize.schemas=true", HEADER);
        roundTrip(format, url + "-normalized", "normalized lookup", LOOKUP, "normalize.schemas=true");
        roundTrip(format, arguments[0], "default context", HEADER);
        for (var major : List.of("1", "2")) {
            var request = new RegisterSchemaRequest();
            request.setMetadata(new Metadata(null, Map.of("major", major), null));
            new RestService(url).registerSchema(request, format.name() + "-value", false);
        }
        roundTrip(format, url, "metadata", LOOKUP, "use.latest.with.metadata=major=1");
        roundTrip(format, url, "metadata with header", LOOKUP, "use.latest.with.metadata=major=2", HEADER);
        roundTrip(format, url, "unknown metadata", LOOKUP, "use.latest.with.metadata=major=3");
    }
}

@SuppressWarnings("unchecked")
void roundTrip(Format format, String url, String name, String... settings) {
    var config = new HashMap<>(Map.of("schema.registry.url", url));
    Stream.of(settings).map(it -> it.split("=", 2)).forEach(it -> config.put(it[0], it[1]));
    IO.print(format.name() + ", " + name + ":");
    try (var writer = (Serializer<Object>) format.writer().get(); var reader = format.reader().get()) {
        writer.configure(config, false);
        reader.configure(config, false);
        var headers = new RecordHeaders();
        var bytes = writer.serialize(format.name(), headers, format.sent());
        var read = reader.deserialize(format.name(), headers, bytes);
        if (!comparable(read).equals(comparable(format.read()))) {
            throw new AssertionError("read " + read);
        }
        headers.forEach(it -> IO.print(" " + it.key() + "=" + HexFormat.of().formatHex(it.value())));
        IO.println(" " + HexFormat.of().formatHex(bytes));
    } catch (RuntimeException error) {
        var causes = Stream.<Throwable>iterate(error, Objects::nonNull, Throwable::getCause);
        var rejection = causes.filter(RestClientException.class::isInstance).findFirst().orElseThrow(() -> error);
        IO.println(" error " + ((RestClientException) rejection).getErrorCode());
    }
}

Object comparable(Object value) {
    return value instanceof Message message ? message.toByteString() : value.toString();
}
