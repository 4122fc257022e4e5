package io.skep.network.kernel;

import io.skep.common.EngineException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * One comparison of the kernel's network state with the desired state. {@code skep net check} only collects the
 * differences; the reconciler runs the same comparison {@linkplain #repairing with repairs}.
 *
 * <p>Not thread-safe.
 */
public final class NetworkDiff {
    /** The suggested fix for host state that the engine recreates at each start. */
    public static final String RESTART_ENGINE = "restart skepd to recreate it; containers keep running";

    /** The suggested fix for state that is created when a container starts. */
    public static final String RESTART_CONTAINER =
            "restart the container; for a task, remove the container and the swarm replaces it";

    /**
     * A difference between the kernel's state and the desired state.
     *
     * @param subject the affected object, such as a container or a network
     * @param fix the suggested fix
     */
    public record Difference(Kind kind, String subject, String problem, String fix) {}

    /** What differs. */
    public enum Kind {
        INTERFACE,
        NAMESPACE,
        ROUTE,
        NEIGHBOR,
        RULESET,
        HOST_FIREWALL,
        SYSCTL,
        IPSEC,
        DNS,
        ANNOUNCEMENT,
        CONFIGURATION,
        INCOMPLETE
    }

    /**
     * An attempted repair.
     *
     * @param found what differed; empty if the check itself failed
     * @param failure why it failed, or null
     */
    public record Repair(
            String subject,
            List<Difference> found,
            @Nullable String failure) {}

    /** A check or a repair. */
    public interface Step {
        void run() throws IOException;
    }

    private final Map<String, String> containers;
    private final @Nullable Predicate<String> due;
    private final List<Difference> found = new ArrayList<>();
    private final List<Repair> repairs = new ArrayList<>();
    private final Set<Sysctl> sysctls = new LinkedHashSet<>();
    private final Map<NetworkNamespace, NetworkInventory> inventories = new HashMap<>();
    private boolean ruleset;
    private boolean rulesetDiffers;
    private boolean incomplete;

    /** @param containers container names by id */
    public NetworkDiff(Map<String, String> containers) {
        this(containers, true, null);
    }

    private NetworkDiff(Map<String, String> containers, boolean ruleset, @Nullable Predicate<String> due) {
        this.containers = Map.copyOf(containers);
        this.ruleset = ruleset;
        this.due = due;
    }

    /**
     * Returns a comparison that repairs what it finds.
     *
     * @param ruleset whether nftables are compared too, which starts processes
     * @param due rejects the subjects whose last repair failed too recently
     */
    public static NetworkDiff repairing(Map<String, String> containers, boolean ruleset, Predicate<String> due) {
        return new NetworkDiff(containers, ruleset, due);
    }

    /** Whether this is a pass of the reconciler, which ignores differences found outside {@link #reconcile}. */
    public boolean isRepairing() {
        return due != null;
    }

    /**
     * Runs a check and, in a pass of the reconciler, repairs what it finds. The caller holds the lock that guards the
     * state, so that a change in progress is not taken for damage.
     *
     * @param subject names the state in the log and in a node condition
     * @param check adds differences; may run several times
     * @param repair restores the state, whatever is left of it
     */
    public void reconcile(String subject, Step check, Step repair) throws IOException {
        if (due == null) {
            check.run();
            return;
        }
        if (!due.test(subject)) {
            return;
        }
        boolean withRuleset = ruleset;
        List<Difference> damage = List.of();
        try {
            rulesetDiffers = false;
            damage = foundBy(check);
            // nft reads and writes atomically, so the ruleset need not be checked again.
            ruleset = false;
            if (!damage.isEmpty() && !rulesetDiffers) {
                // The inventory may be older than the caller's lock, and a dump misses links while others are added.
                inventories.clear();
                damage = foundBy(check);
            }
            if (!damage.isEmpty()) {
                inventories.clear();
                repair.run();
                inventories.clear();
                List<Difference> left = foundBy(check);
                repairs.add(new Repair(
                        subject, damage, left.isEmpty() ? null : left.getFirst().problem()));
            }
        } catch (IOException | UncheckedIOException | EngineException e) {
            repairs.add(new Repair(subject, damage, String.valueOf(e.getMessage())));
        } finally {
            ruleset = withRuleset;
        }
    }

    private List<Difference> foundBy(Step check) throws IOException {
        int before = found.size();
        check.run();
        return List.copyOf(found.subList(before, found.size()));
    }

    /** Returns the links, addresses and routes of a namespace, read once for all checks. */
    public NetworkInventory inventory(NetworkNamespace namespace) throws IOException {
        NetworkInventory inventory = inventories.get(namespace);
        if (inventory == null) {
            inventory = NetworkInventory.of(namespace);
            inventories.put(namespace, inventory);
        }
        return inventory;
    }

    /**
     * Compares a sysctl of the host. The reconciler polls it from then on, as most sysctls send no notification.
     *
     * @param name below {@code /proc/sys/net}
     */
    public void compareSysctl(NetworkNamespace host, String where, String name, String value) throws IOException {
        Sysctl sysctl = new Sysctl(name, value);
        if (host.run(sysctl::isSet)) {
            sysctls.add(sysctl);
        } else {
            add(Kind.SYSCTL, where, "sysctl " + sysctl + " is not " + value, "sysctl -w " + sysctl + "=" + value);
        }
    }

    /** Compares a sysctl of the host and restores it. */
    public void reconcileSysctl(NetworkNamespace host, String where, Sysctl sysctl) throws IOException {
        reconcile(
                "sysctl " + sysctl,
                () -> compareSysctl(host, where, sysctl.name(), sysctl.value()),
                () -> host.run(sysctl::set));
    }

    /** Whether checks that run nft or iptables are due. */
    public boolean includesRuleset() {
        return ruleset;
    }

    /** Adds a difference in nftables or iptables. */
    public void addRulesetDifference(String where, String what) {
        rulesetDiffers = true;
        add(Kind.RULESET, where, what, RESTART_ENGINE);
    }

    /** Returns the display name of a container. */
    public String container(String id) {
        return "container " + containers.getOrDefault(id, id);
    }

    public void add(Kind kind, String where, String what, String fix) {
        found.add(new Difference(kind, where, what, fix));
    }

    /** Notes that something was skipped because it is being changed, so that another pass follows. */
    public void postpone() {
        incomplete = true;
    }

    public boolean isIncomplete() {
        return incomplete;
    }

    public List<Difference> found() {
        return List.copyOf(found);
    }

    public List<Repair> repairs() {
        return List.copyOf(repairs);
    }

    /** Returns the sysctls that had their desired value. */
    public List<Sysctl> sysctls() {
        return List.copyOf(sysctls);
    }
}
