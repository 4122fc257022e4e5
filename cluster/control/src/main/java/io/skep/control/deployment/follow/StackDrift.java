package io.skep.control.deployment.follow;

import io.skep.common.image.UpdatedImages;
import io.skep.common.label.SkepLabel;
import io.skep.control.model.SpecFingerprints;
import io.skep.control.model.StackUpdates;
import io.skep.store.ClusterState;
import io.skep.wire.FollowedStack;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.SpecFingerprint;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Finds manual changes, by comparing a stack's services with fingerprints from its last deployment. It needs no
 * checkout, and reveals no secret.
 */
public final class StackDrift {
    private StackDrift() {}

    /** Describes each service that differs from the applied commit; none while the stack is being deployed. */
    public static List<String> of(ClusterState state, FollowedStack stack) {
        if (stack.getAppliedCommit().isEmpty()
                || FollowedStacks.due(stack) != null
                || StackUpdates.isActive(state, stack.getId())) {
            return List.of();
        }
        Map<String, String> lines = new TreeMap<>();
        stack.getAppliedServicesMap().keySet().forEach(name -> lines.put(name, "removed"));
        for (ServiceSpec spec : specs(state, stack.getId())) {
            String name = spec.getAnnotations().getName();
            SpecFingerprint applied = stack.getAppliedServicesMap().get(name);
            lines.put(name, applied == null ? "added" : String.join(", ", changes(applied, spec)));
        }
        return lines.entrySet().stream()
                .filter(line -> !line.getValue().isEmpty())
                .map(line -> "service " + line.getKey() + ": " + line.getValue())
                .toList();
    }

    private static List<String> changes(SpecFingerprint applied, ServiceSpec spec) {
        SpecFingerprint current = SpecFingerprints.comparableTo(applied, spec);
        String policy = spec.getAnnotations().getLabelsOrDefault(SkepLabel.UPDATE.key(), "");
        boolean updated = UpdatedImages.keeps(policy, applied.getImage(), applied.getImage(), current.getImage());
        return SpecFingerprints.changes(
                updated ? applied.toBuilder().setImage(current.getImage()).build() : applied, current);
    }

    static Map<String, SpecFingerprint> fingerprints(ClusterState state, String stack) {
        Map<String, SpecFingerprint> all = new TreeMap<>();
        specs(state, stack).forEach(spec -> all.put(spec.getAnnotations().getName(), SpecFingerprints.of(spec)));
        return all;
    }

    private static List<ServiceSpec> specs(ClusterState state, String stack) {
        return StackUpdates.services(state, stack).stream()
                .map(Service::getSpec)
                .toList();
    }
}
