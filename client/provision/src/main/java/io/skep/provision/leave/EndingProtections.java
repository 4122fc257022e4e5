package io.skep.provision.leave;

import io.skep.apitypes.app.AppRoutes;
import io.skep.apitypes.app.ProjectSummary;
import io.skep.apitypes.volume.ProtectionRequest;
import io.skep.apitypes.volume.StackProtectionRoutes;
import io.skep.apitypes.volume.VolumeDetails;
import io.skep.apitypes.volume.VolumeRoutes;
import io.skep.common.container.ProjectMember;
import io.skep.common.label.StackLabels;
import io.skep.http.ApiClient;
import io.skep.http.PollLoop;
import io.skep.provision.apply.ProvisionProgress;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * The protections that end with a host's departure: those of its projects, and those for which no standby would be
 * left.
 */
final class EndingProtections {
    private static final Duration POLL_PERIOD = Duration.ofMillis(250);

    private final ApiClient manager;

    /** The apps, as the API names them. */
    private final Set<String> ending = new TreeSet<>();

    EndingProtections(ApiClient manager) {
        this.manager = manager;
    }

    void plan(ClusterContents cluster, String nodeId, LeaveFindings findings) throws IOException {
        Map<String, VolumeDetails> apps = new TreeMap<>();
        List<VolumeDetails> volumes = new ArrayList<>(cluster.volumes());
        // A project may have no data but its containers and files, which the list of volumes leaves out.
        for (ProjectSummary project : manager.call(AppRoutes.PROJECTS.at())) {
            Optional.ofNullable(manager.find(VolumeRoutes.INSPECT.at(ProjectMember.recipeName(project.name()))))
                    .ifPresent(volumes::add);
        }
        volumes.stream()
                .filter(DataGathering::isReplicated)
                .forEach(volume -> apps.putIfAbsent(Objects.requireNonNullElse(volume.stack(), ""), volume));
        apps.remove("");
        for (Map.Entry<String, VolumeDetails> app : apps.entrySet()) {
            VolumeDetails volume = app.getValue();
            boolean here = volume.ownerId().equals(nodeId);
            boolean standby =
                    Objects.requireNonNull(volume.replication()).standbyId().equals(nodeId);
            String title = StackLabels.title(app.getKey());
            if (standby && StackLabels.isProject(app.getKey())) {
                findings.warn(title + " runs on " + volume.ownerName()
                        + ", and stays there; to take it along, first run: skep app move "
                        + StackLabels.appName(app.getKey()) + " --to "
                        + cluster.node(nodeId).text("Description", "Hostname"));
            }
            if ((here || (standby && cluster.otherSkepNodes(nodeId) < 2))
                    && manager.call(StackProtectionRoutes.INSPECT.at(app.getKey()))
                            .enabled()) {
                ending.add(app.getKey());
                findings.note("the protection of " + title + " ends, and its standby deletes the copy");
            }
        }
    }

    /** Returns whether a volume loses its copy in any case. */
    boolean covers(VolumeDetails volume) {
        return ending.contains(Objects.requireNonNullElse(volume.stack(), ""));
    }

    /** A standby that is down deletes its copies when it returns. */
    void run(ProvisionProgress progress) throws IOException, InterruptedException {
        for (String app : ending) {
            progress.status(StackLabels.appName(app), "ending its protection");
            var _ = manager.call(StackProtectionRoutes.DISABLE.at(app).withQuery(new ProtectionRequest.Query(false)));
        }
        for (String app : ending) {
            var _ = PollLoop.every(POLL_PERIOD)
                    .until(_ -> Optional.of(manager.call(StackProtectionRoutes.INSPECT.at(app)))
                            .filter(state -> state.data().stream().allMatch(item -> item.ready() || item.stalled())));
            progress.status(StackLabels.appName(app), "no longer protected");
        }
    }
}
