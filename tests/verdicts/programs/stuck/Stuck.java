package shop;

/** Two threads wait for a monitor. With an argument, the first thread loops. */
public class Stuck {
    static long rounds;

    static synchronized void work() {} // waits

    public static synchronized void main(String[] words) throws InterruptedException {
        for (int nth = 0; nth < 2; nth++) new Thread(Stuck::work).start();
        Thread.sleep(1000);
        System.out.println("here"); // prints
        while (words.length > 0) rounds++; // loops
        Thread.sleep(2000);
        System.exit(3); // exits
    }
}
