package io.skep.store.view;

import io.skep.wire.Node;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskSpec;
import java.math.BigDecimal;
import java.math.RoundingMode;

/** Formats the names of cluster objects, and CPU counts, for messages. */
public final class DisplayFormat {
    private static final long NANOS_PER_CPU = 1_000_000_000L;

    private DisplayFormat() {}

    public static String name(Node node) {
        String given = node.getSpec().getAnnotations().getName();
        String hostname = node.getDescription().getHostname();
        return !given.isEmpty() ? given : hostname.isEmpty() ? node.getId() : hostname;
    }

    public static String serviceName(Service service) {
        return service.getSpec().getAnnotations().getName();
    }

    /** Returns the name of a task without its id, as {@code docker service ps} has it. */
    public static String name(Task task) {
        String service = task.getServiceAnnotations().getName();
        if (service.isEmpty()) {
            return task.getId();
        }
        if (task.hasOneOff()) {
            return service + ".run";
        }
        return task.getSlot() == 0 ? service + "." + task.getNodeId() : service + "." + task.getSlot();
    }

    public static String imageName(TaskSpec spec) {
        String image = spec.getContainer().getImage();
        int digest = image.indexOf('@');
        return digest > 0 ? image.substring(0, digest) : image;
    }

    public static String cpus(long nanoCpus) {
        return plain(BigDecimal.valueOf(Math.max(0, nanoCpus)).divide(BigDecimal.valueOf(NANOS_PER_CPU)), 2);
    }

    /** Rounds down, so that free capacity is never overstated. */
    private static String plain(BigDecimal value, int digits) {
        BigDecimal rounded = value.setScale(digits, RoundingMode.DOWN).stripTrailingZeros();
        return rounded.signum() == 0 ? "0" : rounded.toPlainString();
    }
}
