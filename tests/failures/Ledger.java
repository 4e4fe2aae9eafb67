import java.util.concurrent.CompletableFuture;

/** Fails in the way that the first argument names. The second is an account. */
public class Ledger {
    static void check(boolean holds) {
        if (!holds) throw new IllegalStateException();
    }

    static void audit(String name, String account) {
        assert !name.equals("twice") : "account " + account + " was credited twice";
        assert !name.equals("receipt") : "account " + account + " has no receipt\nin any partition";
        check(!name.equals("helper-a"));
        check(!name.equals("helper-b"));
        if (name.equals("library")) Integer.parseInt(account);
    }

    public static void main(String[] words) throws Exception {
        if (words[0].startsWith("wrapped:")) {
            CompletableFuture.runAsync(() -> audit(words[0].substring(8), words[1])).get();
        }
        audit(words[0], words[1]);
        System.err.println("account " + words[1] + " is unknown");
        System.exit(1);
    }
}
