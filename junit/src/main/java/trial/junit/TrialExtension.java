package trial.junit;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolutionException;
import org.junit.jupiter.api.extension.ParameterResolver;
import org.junit.jupiter.api.extension.TestInstanceFactoryContext;
import org.junit.jupiter.api.extension.TestInstancePreConstructCallback;
import org.junit.platform.commons.support.AnnotationSupport;

/** Starts and ends the clusters of {@link TrialKafka}. */
// JUnit 6 has other names for the store's methods, which JUnit 5.12 lacks.
@SuppressWarnings("deprecation")
final class TrialExtension
        implements TestInstancePreConstructCallback,
                BeforeAllCallback,
                BeforeEachCallback,
                AfterEachCallback,
                ParameterResolver {
    private static final ExtensionContext.Namespace OWN = ExtensionContext.Namespace.create(TrialExtension.class);

    /** With one instance for the class, Spring starts the application before {@link #beforeAll}. */
    @Override
    public void preConstructTestInstance(TestInstanceFactoryContext factory, ExtensionContext context) {
        running(context);
    }

    @Override
    public void beforeAll(ExtensionContext context) {
        running(context);
    }

    @Override
    public void beforeEach(ExtensionContext context) {
        running(context);
    }

    @Override
    public void afterEach(ExtensionContext context) {
        running(context).ifPresent(it -> {
            if (context.getExecutionException().isPresent()) {
                it.cluster.notes().forEach(note -> System.err.println("kafka: " + note));
            }
            if (it.isShared) {
                it.cluster.settle();
            }
        });
    }

    @Override
    public boolean supportsParameter(ParameterContext parameter, ExtensionContext context) {
        return parameter.getParameter().getType() == Cluster.class;
    }

    @Override
    public Cluster resolveParameter(ParameterContext parameter, ExtensionContext context) {
        return running(context)
                .orElseThrow(() -> new ParameterResolutionException(
                        "each test has its own cluster; for one that lasts, write @TrialKafka(shared = true)"))
                .cluster;
    }

    /** The cluster of the nearest annotation. It starts at the first call. Empty outside a test, unless it is shared. */
    private static Optional<Running> running(ExtensionContext context) {
        for (ExtensionContext at = context; at != null; at = at.getParent().orElse(null)) {
            TrialKafka wish = AnnotationSupport.findAnnotation(at.getElement(), TrialKafka.class).orElse(null);
            if (wish == null) {
                continue;
            }
            boolean hasProperty = !wish.bootstrapProperty().isEmpty() || !wish.schemaRegistryProperty().isEmpty();
            boolean isShared = wish.session() || at.getTestMethod().isEmpty() && (wish.shared() || hasProperty);
            if (!isShared && context.getTestMethod().isEmpty()) {
                break;
            }
            ExtensionContext owner = isShared ? at : context;
            return Optional.of(owner.getStore(OWN)
                    .getOrComputeIfAbsent(owner.getUniqueId(), id -> new Running(owner, wish, isShared), Running.class));
        }
        return Optional.empty();
    }

    /** JUnit closes it with its context: by the first interface before 5.13, by the second from then on. */
    private record Owned(Cluster cluster) implements ExtensionContext.Store.CloseableResource, AutoCloseable {
        @Override
        public void close() {
            cluster.close();
        }
    }

    /** A cluster while a test or class uses it, with its topics and system properties. */
    private static final class Running implements ExtensionContext.Store.CloseableResource, AutoCloseable {
        private final Cluster cluster;
        private final boolean isShared;
        private final Map<String, String> before = new HashMap<>();

        Running(ExtensionContext user, TrialKafka wish, boolean isShared) {
            this.isShared = isShared;
            Setup setup = Setup.of(user);
            String[] options = setup.options().toArray(String[]::new);
            ExtensionContext owner = wish.session() ? user.getRoot() : user;
            // A store also finds what its parents have, so the key names the owner.
            Object key = List.of(owner.getUniqueId(), setup.options());
            cluster = owner.getStore(OWN)
                    .getOrComputeIfAbsent(key, it -> new Owned(new Cluster(options)), Owned.class)
                    .cluster();
            synchronized (cluster) {
                List<String> existing = wish.session() ? cluster.topics() : List.of();
                setup.topics().forEach((topic, partitions) -> {
                    if (!existing.contains(topic)) {
                        cluster.createTopic(topic, partitions);
                    }
                });
            }
            if (!wish.bootstrapProperty().isEmpty()) {
                set(wish.bootstrapProperty(), cluster.bootstrap());
            }
            if (!wish.schemaRegistryProperty().isEmpty()) {
                set(wish.schemaRegistryProperty(), cluster.schemaRegistry());
            }
        }

        private void set(String property, String value) {
            before.put(property, System.setProperty(property, value));
        }

        @Override
        public void close() {
            before.forEach((property, value) -> {
                if (value == null) {
                    System.clearProperty(property);
                } else {
                    System.setProperty(property, value);
                }
            });
        }
    }
}
