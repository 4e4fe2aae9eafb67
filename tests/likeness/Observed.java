// Runs Apache Kafka, and answers questions about it from within its process. So no port for JMX is open.
//
//     java Observed.java server.properties
//
// Each line of the input gets one number on the output:
//
//     cpu WORD              nanoseconds of processor time of the threads that have WORD in their names
//     ATTRIBUTE MBEANS      the sum of an attribute over the MBeans with this name or pattern
//
// The process ends at once when its input does.

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.lang.management.ManagementFactory;
import java.lang.management.ThreadInfo;
import java.lang.management.ThreadMXBean;
import javax.management.MBeanServer;
import javax.management.ObjectName;
import org.apache.kafka.common.Uuid;

public class Observed {
    public static void main(String[] words) throws Exception {
        PrintStream answers = System.out;
        System.setOut(System.err);
        String[] format = {"format", "-t", Uuid.randomUuid().toString(), "-c", words[0]};
        if (kafka.tools.StorageTool.execute(format, System.err) != 0) System.exit(1);
        new Thread(() -> kafka.Kafka.main(words)).start();
        BufferedReader questions = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = questions.readLine()) != null; ) {
            String[] parts = line.split(" ", 2);
            answers.println(parts[0].equals("cpu") ? processorTime(parts[1]) : sum(parts[0], parts[1]));
            answers.flush();
        }
        Runtime.getRuntime().halt(0);
    }

    /** Not a number if there is no such thread. */
    static double processorTime(String word) {
        ThreadMXBean threads = ManagementFactory.getThreadMXBean();
        double nanos = Double.NaN;
        for (ThreadInfo thread : threads.getThreadInfo(threads.getAllThreadIds())) {
            if (thread == null || !thread.getThreadName().contains(word)) continue;
            nanos = (Double.isNaN(nanos) ? 0 : nanos) + threads.getThreadCpuTime(thread.getThreadId());
        }
        return nanos;
    }

    /** Not a number if there is no such MBean. */
    static double sum(String attribute, String pattern) throws Exception {
        MBeanServer server = ManagementFactory.getPlatformMBeanServer();
        double sum = Double.NaN;
        for (ObjectName name : server.queryNames(new ObjectName(pattern), null)) {
            sum = (Double.isNaN(sum) ? 0 : sum) + ((Number) server.getAttribute(name, attribute)).doubleValue();
        }
        return sum;
    }
}
