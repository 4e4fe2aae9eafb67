package trial.junit;

import java.lang.reflect.AnnotatedElement;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.platform.commons.support.AnnotationSupport;

/** The sum of the {@link TrialKafka} annotations around a test: the options of {@code serve}, and each topic's partitions. */
record Setup(List<String> options, Map<String, Integer> topics) {
    static Setup of(ExtensionContext context) {
        List<String> options = new ArrayList<>();
        Map<String, Integer> topics = new LinkedHashMap<>();
        String scenario = "";
        // Of two options with the same name or key, the later one wins.
        for (TrialKafka it : farthestFirst(context)) {
            if (it.brokers() != 0) {
                options.add("--set=topology.brokers=" + it.brokers());
            }
            for (String setting : it.config()) {
                options.add("--config=" + setting);
            }
            if (!it.secure().isEmpty()) {
                options.add("--secure=" + it.secure());
            }
            if (it.schemaRegistry() || !it.schemaRegistryProperty().isEmpty()) {
                options.add("--schema-registry");
            }
            options.addAll(List.of(it.options()));
            for (String topic : it.topics()) {
                topics.put(topic, it.partitions());
            }
            scenario = it.scenario().isEmpty() ? scenario : it.scenario();
        }
        if (!scenario.isEmpty()) {
            options.addAll(List.of("--", scenario));
        }
        return new Setup(options, topics);
    }

    private static List<TrialKafka> farthestFirst(ExtensionContext context) {
        List<TrialKafka> found = new ArrayList<>();
        for (ExtensionContext at = context; at != null; at = at.getParent().orElse(null)) {
            AnnotatedElement element = at.getElement().orElse(null);
            for (; element != null; element = element instanceof Class<?> type ? type.getSuperclass() : null) {
                // A subclass inherits an annotation, and a repeated test has two contexts.
                AnnotationSupport.findAnnotation(element, TrialKafka.class)
                        .filter(it -> !found.contains(it))
                        .ifPresent(it -> found.add(0, it));
            }
        }
        return found;
    }
}
