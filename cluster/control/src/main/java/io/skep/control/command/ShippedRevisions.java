package io.skep.control.command;

import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.control.model.StackUpdates;
import io.skep.store.ClusterState;
import io.skep.store.FeatureLevel;
import io.skep.wire.Mount;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import java.time.Instant;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;

/**
 * Gives a writable volume's shipped files a revision if the client has sent none, as 0.3.0 does. The node would take
 * such a version for a rollback, and undo the changes of all revisions. Real rollbacks restore a stored spec, and do
 * not pass through here.
 */
final class ShippedRevisions {
    private static final String REVISION = SkepLabel.FILES_REVISION.key();

    private ShippedRevisions() {}

    /** @param spec has passed {@link ShippedFileLabels#check} */
    static ServiceSpec assign(ClusterState state, Instant now, ServiceSpec spec) {
        if (mounts(spec).noneMatch(ShippedRevisions::lacksRevision)
                || FeatureLevel.inUse(state) < SkepLabel.FILES_REVISION.level()) {
            return spec;
        }
        Service current = state.services().byName(spec.getAnnotations().getName());
        ServiceSpec.Builder revised = spec.toBuilder();
        for (Mount.Builder builder :
                revised.getTaskBuilder().getContainerBuilder().getMountsBuilderList()) {
            Mount mount = builder.build();
            // Scaling a service must not replace its tasks.
            boolean unchanged = current != null && mounts(current.getSpec()).anyMatch(mount::equals);
            if (lacksRevision(mount) && !unchanged) {
                builder.getVolumeOptionsBuilder().putAllLabels(missingLabels(state, now, stack(spec), mount));
            }
        }
        return revised.build();
    }

    private static Map<String, String> missingLabels(ClusterState state, Instant now, String stack, Mount mount) {
        Map<String, String> newest = StackUpdates.services(state, stack).stream()
                .flatMap(service -> mounts(service.getSpec()))
                .filter(other -> other.getSource().equals(mount.getSource()))
                .map(ShippedRevisions::labels)
                .filter(labels -> labels.containsKey(SkepLabel.FILES.key()))
                .max(Comparator.comparingLong(ShippedRevisions::revision))
                .orElse(null);
        if (newest == null) {
            // The counter was lost with the services. Clients restart it at the current time too.
            return state.volumes().get(mount.getSource()) == null
                    ? Map.of()
                    : Map.of(REVISION, Long.toString(now.getEpochSecond()));
        }
        if (!newest.containsKey(REVISION)) {
            return Map.of();
        }
        boolean sameFiles = Stream.of(SkepLabel.FILES, SkepLabel.FILES_SEED, SkepLabel.FILES_OVERWRITE)
                .allMatch(label ->
                        Objects.equals(newest.get(label.key()), labels(mount).get(label.key())));
        if (!sameFiles) {
            // The earlier edits stay in the volume. Their trees could contradict the new one.
            return Map.of(REVISION, Long.toString(revision(newest) + 1));
        }
        Map<String, String> inherited = new HashMap<>(newest);
        inherited.keySet().retainAll(List.of(REVISION, SkepLabel.FILES_UNTRACKED.key(), SkepLabel.FILES_REMOVED.key()));
        return inherited;
    }

    /** Read-only trees and copies per task have no revisions. */
    private static boolean lacksRevision(Mount mount) {
        Map<String, String> labels = labels(mount);
        return labels.containsKey(SkepLabel.FILES.key())
                && !labels.containsKey(REVISION)
                && !mount.getSource().isEmpty()
                && !"ephemeral".equals(labels.get(SkepLabel.VOLUME.key()));
    }

    private static long revision(Map<String, String> labels) {
        return Long.parseLong(labels.getOrDefault(REVISION, "0"));
    }

    private static Map<String, String> labels(Mount mount) {
        return mount.getVolumeOptions().getLabelsMap();
    }

    private static Stream<Mount> mounts(ServiceSpec spec) {
        return spec.getTask().getContainer().getMountsList().stream();
    }

    private static String stack(ServiceSpec spec) {
        return spec.getAnnotations().getLabelsOrDefault(StackLabels.NAMESPACE, "");
    }
}
