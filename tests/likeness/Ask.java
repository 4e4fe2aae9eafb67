import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.fasterxml.jackson.databind.node.TextNode;
import java.io.BufferedReader;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.InputStreamReader;
import java.lang.reflect.Constructor;
import java.lang.reflect.Method;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.Type;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Deque;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.apache.kafka.clients.consumer.ConsumerPartitionAssignor.Assignment;
import org.apache.kafka.clients.consumer.ConsumerPartitionAssignor.Subscription;
import org.apache.kafka.clients.consumer.internals.ConsumerProtocol;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.compress.Compression;
import org.apache.kafka.common.header.Header;
import org.apache.kafka.common.message.FetchResponseData;
import org.apache.kafka.common.message.RequestHeaderData;
import org.apache.kafka.common.message.ResponseHeaderData;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.protocol.ByteBufferAccessor;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.protocol.Message;
import org.apache.kafka.common.protocol.ObjectSerializationCache;
import org.apache.kafka.common.record.internal.CompressionType;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.record.internal.MemoryRecordsBuilder;
import org.apache.kafka.common.record.internal.Record;
import org.apache.kafka.common.record.internal.RecordBatch;
import org.apache.kafka.common.record.TimestampType;
import org.apache.kafka.common.utils.Crc32C;
import org.apache.kafka.common.utils.Utils;

/**
 * Sends requests to a broker in Kafka's frames and prints the answers.
 *
 * <p>Each line of the standard input is a JSON object: {@code port} and {@code connection} (a name; opened when it is
 * first used), {@code api} and {@code version}, {@code request} (its fields, all others have Kafka's defaults),
 * {@code wait} (whether the answer is read now) and {@code seconds} (for how long). Without {@code api} the next answer of
 * the connection is read. {@code login} lists calls that a new connection makes first, and {@code once} ends the connection
 * after the call. The API {@code Frame} is {@code bytes} without a header, after their {@code size} or another one.
 * With {@code close} all connections end whose names begin with this text. Each line of the output
 * is {@code {"answer": ..}}, {@code {"outcome": ..}} if there is none, or {@code {"mistake": ..}} if the request cannot be
 * written.
 */
public class Ask {
    private static final ObjectMapper JSON = new ObjectMapper();
    private static final Map<String, ApiKeys> APIS = new HashMap<>();

    /** {@code api} is null for a frame without a header. */
    private record Sent(ApiKeys api, short version, int correlation) { }

    private static class Connection {
        final Socket socket;
        final DataInputStream in;
        final Deque<Sent> unanswered = new ArrayDeque<>();
        int correlation = 0;

        Connection(String host, int port) throws IOException {
            socket = new Socket(host, port);
            socket.setTcpNoDelay(true);
            in = new DataInputStream(socket.getInputStream());
        }
    }

    public static void main(String[] words) throws Exception {
        for (ApiKeys api : ApiKeys.values()) APIS.put(api.messageType.name().replace("_", "").toLowerCase(), api);
        Map<String, Connection> connections = new HashMap<>();
        BufferedReader lines = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line; (line = lines.readLine()) != null; ) {
            JsonNode call = JSON.readTree(line);
            ObjectNode result = JSON.createObjectNode();
            if (call.has("close")) {
                for (String name : new ArrayList<>(connections.keySet()))
                    if (name.startsWith(call.get("close").asText())) connections.remove(name).socket.close();
                System.out.println(result.put("outcome", "closed"));
                continue;
            }
            String name = call.get("connection").asText();
            try {
                Connection connection = connections.get(name);
                if (connection == null) {
                    connection = new Connection(words[0], call.get("port").asInt());
                    connections.put(name, connection);
                    for (JsonNode step : call.path("login")) {
                        send(connection, step);
                        String error = receive(connection, 10).get("errorCode").asText();
                        if (!error.equals("NONE")) throw new IllegalStateException("the login fails with " + error);
                    }
                }
                if (call.has("api")) send(connection, call);
                if (call.get("wait").asBoolean()) result.set("answer", receive(connection, call.get("seconds").asDouble()));
                else result.put("outcome", "not read yet");
            } catch (SocketTimeoutException error) {
                result.put("outcome", "no answer");
            } catch (IOException error) {
                result.put("outcome", "connection closed");
                connections.remove(name);
            } catch (Exception error) {
                Throwable cause = error.getCause() == null ? error : error.getCause();
                result.removeAll().put("mistake", cause.toString());
            }
            if (call.path("once").asBoolean() && connections.containsKey(name)) connections.remove(name).socket.close();
            System.out.println(JSON.writeValueAsString(result));
        }
    }

    private static void send(Connection connection, JsonNode call) throws Exception {
        if (call.get("api").asText().equals("Frame")) {
            byte[] bytes = bytes(call.get("request").path("bytes"));
            int size = (int) number(call.get("request"), "size", bytes.length);
            connection.unanswered.add(new Sent(null, (short) 0, 0));
            connection.socket.getOutputStream().write(ByteBuffer.allocate(4 + bytes.length).putInt(size).put(bytes).array());
            return;
        }
        ApiKeys api = APIS.get(call.get("api").asText().toLowerCase());
        if (api == null) throw new IllegalArgumentException("Kafka has no API " + call.get("api").asText());
        short version = (short) call.get("version").asInt();
        ApiMessage request = api.messageType.newRequest();
        fill(request, call.get("request"));
        // The body of a version that Kafka does not know has the form of the newest one.
        short written = (short) Math.min(version, api.messageType.highestSupportedVersion(true));
        RequestHeaderData header = new RequestHeaderData().setRequestApiKey(api.id).setRequestApiVersion(version)
            .setCorrelationId(++connection.correlation).setClientId("likeness");
        ByteBuffer head = encode(header, api.requestHeaderVersion(written));
        ByteBuffer body = encode(request, written);
        ByteBuffer frame = ByteBuffer.allocate(4 + head.remaining() + body.remaining());
        frame.putInt(head.remaining() + body.remaining()).put(head).put(body);
        connection.unanswered.add(new Sent(api, version, connection.correlation));
        connection.socket.getOutputStream().write(frame.array());
    }

    private static ByteBuffer encode(Message message, short version) {
        ObjectSerializationCache cache = new ObjectSerializationCache();
        ByteBuffer bytes = ByteBuffer.allocate(message.size(cache, version));
        message.write(new ByteBufferAccessor(bytes), cache, version);
        return bytes.flip();
    }

    private static JsonNode receive(Connection connection, double seconds) throws Exception {
        connection.socket.setSoTimeout(Math.max(1, (int) (seconds * 1000)));
        int first = connection.in.readUnsignedByte();
        // An answer that has begun is read to its end, however short the wait for it was.
        connection.socket.setSoTimeout(10_000);
        byte[] bytes = new byte[first << 24 | connection.in.readUnsignedShort() << 8 | connection.in.readUnsignedByte()];
        connection.in.readFully(bytes);
        if (!connection.unanswered.isEmpty() && connection.unanswered.peek().api == null) {
            connection.unanswered.remove();
            return JSON.createObjectNode().put("bytes", text(ByteBuffer.wrap(bytes)));
        }
        ByteBufferAccessor frame = new ByteBufferAccessor(ByteBuffer.wrap(bytes));
        int correlation = ByteBuffer.wrap(bytes).getInt();
        // A request with acks=0 has no answer: the next one belongs to a later request.
        while (!connection.unanswered.isEmpty() && connection.unanswered.peek().correlation < correlation) connection.unanswered.remove();
        Sent sent = connection.unanswered.remove();
        if (sent.correlation != correlation) throw new IllegalStateException("the answer to request " + correlation + " instead of " + sent.correlation);
        boolean known = sent.version <= sent.api.messageType.highestSupportedVersion(true);
        // Kafka answers an unknown version of ApiVersions in version 0.
        short version = known ? sent.version : 0;
        new ResponseHeaderData(frame, sent.api.responseHeaderVersion(version));
        ApiMessage answer = sent.api.messageType.newResponse();
        answer.read(frame, version);
        Class<?> converter = Class.forName(answer.getClass().getName() + "JsonConverter");
        JsonNode json = (JsonNode) converter.getMethod("write", answer.getClass(), short.class, boolean.class)
            .invoke(null, answer, version, false);
        if (answer instanceof FetchResponseData fetched) showRecords(fetched, json);
        return readable(json);
    }

    // What answers say in numbers and bytes, in words.

    private static JsonNode readable(JsonNode node) {
        if (node instanceof ArrayNode list) for (int at = 0; at < list.size(); at++) list.set(at, readable(list.get(at)));
        if (node instanceof ObjectNode object) {
            List<String> names = new ArrayList<>();
            object.fieldNames().forEachRemaining(names::add);
            for (String name : names) {
                JsonNode value = object.get(name);
                if (name.equals("errorCode") || name.equals("partitionErrorCode")) object.put(name, Errors.forCode((short) value.asInt()).name());
                else if (name.equals("apiKey")) object.put(name, ApiKeys.forId(value.asInt()).name);
                else if (value.isBinary() && name.toLowerCase().endsWith("assignment")) object.put(name, assignment(binary(value)));
                else object.set(name, readable(value));
            }
        }
        return node.isBinary() ? new TextNode(text(ByteBuffer.wrap(binary(node)))) : node;
    }

    private static byte[] binary(JsonNode node) {
        try {
            return node.binaryValue();
        } catch (IOException error) {
            throw new IllegalStateException(error);
        }
    }

    /** The partitions that a classic group assigns to a consumer, in a fixed order. Other bytes as text. */
    private static String assignment(byte[] bytes) {
        try {
            Assignment assignment = ConsumerProtocol.deserializeAssignment(ByteBuffer.wrap(bytes));
            String partitions = assignment.partitions().stream().map(TopicPartition::toString).sorted().collect(Collectors.joining(", "));
            return "version " + ByteBuffer.wrap(bytes).getShort() + " [" + partitions + "] " + text(assignment.userData());
        } catch (RuntimeException notOne) {
            return text(ByteBuffer.wrap(bytes));
        }
    }

    private static String text(ByteBuffer bytes) {
        if (bytes == null) return null;
        StringBuilder text = new StringBuilder();
        for (byte it : Utils.toArray(bytes)) text.append(it >= ' ' && it <= '~' ? String.valueOf((char) it) : String.format("\\%02x", it));
        return text.length() <= 200 ? text.toString() : text.length() + " characters that begin with " + text.substring(0, 20);
    }

    private static void showRecords(FetchResponseData fetched, JsonNode json) {
        for (int topic = 0; topic < fetched.responses().size(); topic++) {
            List<FetchResponseData.PartitionData> partitions = fetched.responses().get(topic).partitions();
            for (int at = 0; at < partitions.size(); at++) {
                ObjectNode partition = (ObjectNode) json.get("responses").get(topic).get("partitions").get(at);
                MemoryRecords records = (MemoryRecords) partitions.get(at).records();
                partition.remove("recordsSizeInBytes");
                if (records == null) {
                    partition.putNull("batches");
                    continue;
                }
                // Kafka also names aborted transactions after the last record that it returns, as far as its index is exact.
                long end = -1;
                for (RecordBatch batch : records.batches()) end = batch.lastOffset();
                for (Iterator<JsonNode> aborted = partition.path("abortedTransactions").iterator(); aborted.hasNext(); )
                    if (aborted.next().get("firstOffset").asLong() > end) aborted.remove();
                ArrayNode batches = partition.putArray("batches");
                for (RecordBatch batch : records.batches()) {
                    ObjectNode shown = batches.addObject();
                    shown.put("baseOffset", batch.baseOffset()).put("lastOffset", batch.lastOffset()).put("magic", batch.magic())
                        .put("compression", batch.compressionType().name).put("timestampType", batch.timestampType().name)
                        .put("maxTimestamp", batch.maxTimestamp()).put("leaderEpoch", batch.partitionLeaderEpoch())
                        .put("producerId", batch.producerId()).put("producerEpoch", batch.producerEpoch())
                        .put("baseSequence", batch.baseSequence()).put("valid", batch.isValid()).put("bytes", batch.sizeInBytes());
                    ArrayNode list = shown.putArray("records");
                    for (Record record : batch) {
                        StringBuilder line = new StringBuilder(record.offset() + " at " + record.timestamp() + ": "
                            + text(record.key()) + " = " + text(record.value()));
                        for (Header header : record.headers()) line.append(", ").append(header.key()).append(" = ")
                            .append(header.value() == null ? null : text(ByteBuffer.wrap(header.value())));
                        list.add(line.toString());
                    }
                }
            }
        }
    }

    // Requests from JSON. Fields that are not named keep the defaults of Kafka's message.

    private static void fill(Message message, JsonNode fields) throws Exception {
        for (Map.Entry<String, JsonNode> field : fields.properties()) {
            String name = "set" + Character.toUpperCase(field.getKey().charAt(0)) + field.getKey().substring(1);
            Method setter = null;
            for (Method method : message.getClass().getMethods()) if (method.getName().equals(name)) setter = method;
            if (setter == null) throw new IllegalArgumentException(message.getClass().getSimpleName() + " has no field " + field.getKey());
            setter.invoke(message, value(setter.getGenericParameterTypes()[0], field.getValue()));
        }
    }

    private static Object value(Type type, JsonNode json) throws Exception {
        if (json.isNull()) return null;
        if (type instanceof ParameterizedType list) return add(new ArrayList<>(), list.getActualTypeArguments()[0], json);
        Class<?> wanted = (Class<?>) type;
        String text = json.asText();
        if (wanted == String.class) return text;
        if (wanted == boolean.class) return Boolean.parseBoolean(text);
        if (wanted == byte.class || wanted == Byte.class) return Byte.parseByte(text);
        if (wanted == short.class || wanted == Short.class) return Short.parseShort(text);
        if (wanted == int.class || wanted == Integer.class) return Integer.parseInt(text);
        if (wanted == long.class || wanted == Long.class) return Long.parseLong(text);
        if (wanted == double.class) return Double.parseDouble(text);
        if (wanted == Uuid.class) return Uuid.fromString(text);
        if (wanted == byte[].class) return bytes(json);
        if (wanted == ByteBuffer.class) return ByteBuffer.wrap(bytes(json));
        if (wanted.getSimpleName().equals("BaseRecords")) return records(json);
        Constructor<?> constructor = wanted.getConstructor();
        if (Collection.class.isAssignableFrom(wanted)) {
            Type element = ((ParameterizedType) wanted.getGenericSuperclass()).getActualTypeArguments()[0];
            return add((Collection<?>) constructor.newInstance(), element, json);
        }
        Message message = (Message) constructor.newInstance();
        fill(message, json);
        return message;
    }

    @SuppressWarnings("unchecked")
    private static Collection<?> add(Collection<?> to, Type element, JsonNode json) throws Exception {
        if (!json.isArray()) throw new IllegalArgumentException("a list is expected instead of " + json);
        for (JsonNode each : json) ((Collection<Object>) to).add(value(element, each));
        return to;
    }

    /**
     * Text, or what the consumers of a classic group tell each other: {subscription: [topics]}, and
     * {assignment: {topic: [partitions]}}. {plain: [words]} has a zero between the words, as a message of SASL PLAIN
     * has, and {size: 32} is so many letters.
     */
    private static byte[] bytes(JsonNode json) {
        if (!json.isObject()) return json.asText().getBytes(StandardCharsets.UTF_8);
        if (json.has("size")) return "x".repeat(json.get("size").asInt()).getBytes(StandardCharsets.UTF_8);
        if (json.has("plain")) {
            List<String> words = new ArrayList<>();
            json.get("plain").forEach(word -> words.add(word.asText()));
            return String.join("\0", words).getBytes(StandardCharsets.UTF_8);
        }
        if (json.has("assignment")) {
            List<TopicPartition> partitions = new ArrayList<>();
            json.get("assignment").properties().forEach(topic ->
                topic.getValue().forEach(partition -> partitions.add(new TopicPartition(topic.getKey(), partition.asInt()))));
            return Utils.toArray(ConsumerProtocol.serializeAssignment(new Assignment(partitions)));
        }
        List<String> topics = new ArrayList<>();
        json.get("subscription").forEach(topic -> topics.add(topic.asText()));
        return Utils.toArray(ConsumerProtocol.serializeSubscription(new Subscription(topics)));
    }

    /**
     * A list of batches. Fields of a batch: {@code records} (with {@code key}, {@code value}, {@code timestamp},
     * {@code headers}, and {@code size} for a long value), {@code codec}, {@code magic}, {@code producerId},
     * {@code producerEpoch}, {@code baseSequence}, {@code baseOffset}, {@code transactional}, {@code control},
     * {@code logAppendTime}, {@code corrupt} (a wrong checksum), {@code header} (see {@link #overwrite}), {@code truncate} (so
     * many bytes are missing at the end). A record may have its own {@code offset}.
     */
    private static MemoryRecords records(JsonNode batches) {
        List<ByteBuffer> parts = new ArrayList<>();
        for (JsonNode batch : batches) {
            TimestampType type = batch.has("logAppendTime") ? TimestampType.LOG_APPEND_TIME : TimestampType.CREATE_TIME;
            MemoryRecordsBuilder builder = new MemoryRecordsBuilder(ByteBuffer.allocate(1 << 16),
                (byte) number(batch, "magic", 2), Compression.of(CompressionType.forName(batch.path("codec").asText("none"))).build(), type,
                number(batch, "baseOffset", 0), number(batch, "logAppendTime", RecordBatch.NO_TIMESTAMP), number(batch, "producerId", -1),
                (short) number(batch, "producerEpoch", -1), (int) number(batch, "baseSequence", -1), batch.has("transactional"),
                batch.has("control"), -1, Integer.MAX_VALUE);
            for (JsonNode record : batch.path("records")) {
                String value = record.has("size") ? "x".repeat(record.get("size").asInt()) : record.path("value").asText(null);
                List<Header> headers = new ArrayList<>();
                record.path("headers").properties().forEach(header -> headers.add(
                    new org.apache.kafka.common.header.internals.RecordHeader(header.getKey(), header.getValue().asText().getBytes(StandardCharsets.UTF_8))));
                builder.appendWithOffset(number(record, "offset", number(batch, "baseOffset", 0) + builder.numRecords()), number(record, "timestamp", 1_000_000),
                    utf8(record.path("key").asText(null)), utf8(value), headers.toArray(new Header[0]));
            }
            ByteBuffer bytes = builder.build().buffer().duplicate();
            if (batch.has("header")) overwrite(bytes, batch.get("header"));
            bytes.limit(bytes.limit() - (int) number(batch, "truncate", 0));
            if (batch.has("corrupt")) bytes.put(bytes.limit() - 1, (byte) (bytes.get(bytes.limit() - 1) ^ 1));
            parts.add(bytes);
        }
        ByteBuffer all = ByteBuffer.allocate(parts.stream().mapToInt(ByteBuffer::remaining).sum());
        parts.forEach(all::put);
        return MemoryRecords.readableRecords(all.flip());
    }

    /** Sets fields of a batch header to values that Kafka's builder would not write, and computes the checksum again. */
    private static void overwrite(ByteBuffer batch, JsonNode fields) {
        fields.fieldNames().forEachRemaining(name -> {
            long value = number(fields, name, 0);
            switch (name) {
                case "baseOffset" -> batch.putLong(0, value);
                case "leaderEpoch" -> batch.putInt(12, (int) value);
                case "attributes" -> batch.putShort(21, (short) value);
                case "lastOffsetDelta" -> batch.putInt(23, (int) value);
                case "maxTimestamp" -> batch.putLong(35, value);
                case "producerId" -> batch.putLong(43, value);
                case "baseSequence" -> batch.putInt(53, (int) value);
                case "count" -> batch.putInt(57, (int) value);
                default -> throw new IllegalArgumentException("a batch header has no field " + name);
            }
        });
        batch.putInt(17, (int) Crc32C.compute(batch, 21, batch.limit() - 21));
    }

    private static long number(JsonNode of, String field, long otherwise) {
        return of.has(field) ? Long.parseLong(of.get(field).asText()) : otherwise;
    }

    private static ByteBuffer utf8(String text) {
        return text == null ? null : ByteBuffer.wrap(text.getBytes(StandardCharsets.UTF_8));
    }
}
