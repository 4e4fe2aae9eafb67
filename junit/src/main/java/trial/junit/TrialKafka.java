package trial.junit;

import java.lang.annotation.ElementType;
import java.lang.annotation.Inherited;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.junit.jupiter.api.extension.ExtendWith;

/**
 * Gives each test a new Kafka cluster. Tests and their {@code BeforeEach} methods get it as a {@link Cluster} parameter.
 *
 * <p>The annotations of a method, its class, superclasses and enclosing classes add up. Where two set the same value, the
 * nearer one wins. The nearest alone decides how long the cluster lasts, and which system properties are set.
 */
@Target({ElementType.TYPE, ElementType.METHOD})
@Retention(RetentionPolicy.RUNTIME)
@Inherited
@ExtendWith(TrialExtension.class)
public @interface TrialKafka {
    /** The topics to create. Each has three replicas, or one on each broker. */
    String[] topics() default {};

    /** The partitions of each of these topics. */
    int partitions() default 1;

    /** The number of brokers. With 0 there are three, or those of the scenario. */
    int brokers() default 0;

    /** Lines of {@code server.properties}, such as {@code log.retention.ms=1000}. */
    String[] config() default {};

    /** {@code SASL_SSL}, {@code SSL}, {@code SASL_PLAINTEXT} or a file. {@link Cluster#clientConfig} has the credentials. */
    String secure() default "";

    /** Also starts a {@linkplain Cluster#schemaRegistry schema registry}. */
    boolean schemaRegistry() default false;

    /** A scenario file with brokers, settings and topics. */
    String scenario() default "";

    /** More options for {@code trial serve}, such as {@code --set=topology.controllers=1}. */
    String[] options() default {};

    /** All tests of the class share one cluster and its records. It {@linkplain Cluster#settle settles} after each test. */
    boolean shared() default false;

    /** Like {@link #shared}, but the cluster lasts until all tests end. Classes that differ only in topics get the same. */
    boolean session() default false;

    /**
     * A system property that gets the cluster's address, such as {@code spring.kafka.bootstrap-servers}. An application
     * reads it once, so on a class this implies {@link #shared}.
     */
    String bootstrapProperty() default "";

    /** Like {@link #bootstrapProperty}, for the URL of the schema registry. It implies {@link #schemaRegistry}. */
    String schemaRegistryProperty() default "";
}
