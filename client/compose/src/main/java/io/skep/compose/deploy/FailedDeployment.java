package io.skep.compose.deploy;

import static io.skep.compose.deploy.SpecEdits.CONTAINER;
import static io.skep.compose.deploy.SpecEdits.TASK;

import io.skep.common.JsonView;
import io.skep.compose.deploy.RollbackRecord.ServiceEntry;
import io.skep.compose.deploy.StackWaiter.Failure;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Decides how much of a failed deployment is rolled back automatically.
 *
 * @param now the stack's services after the failure
 */
record FailedDeployment(RollbackRecord record, List<Failure> failures, Map<String, DeployedService> now) {
    /** Returns why the deployment must not be rolled back, or an empty string. */
    String obstacle() {
        Set<String> changed = new HashSet<>();
        record.services().forEach(entry -> changed.add(entry.name()));
        for (DeployedService service : now.values()) {
            String name = service.spec().text("Name");
            if (changed.contains(name) && service.isRunningJob() && hasTimedOut(name)) {
                return "job " + name + " is still running";
            }
        }
        for (Failure failure : failures) {
            DeployedService service = now.get(failure.service());
            if (service != null && changed.contains(failure.service()) && failure.keepsFailedUpdate()) {
                return "service " + failure.service() + " has the failure_action "
                        + service.spec().text("UpdateConfig", "FailureAction");
            }
        }
        return "";
    }

    /** Returns the services whose new image may have migrated their data to a format that the old image cannot read. */
    List<String> upgraded() {
        return record.services().stream()
                .filter(entry -> {
                    DeployedService service = now.get(entry.name());
                    return service != null
                            && !entry.wasAdded()
                            && !service.isJob()
                            && !hasFailed(entry.name())
                            && !image(service.spec()).equals(image(entry.spec()))
                            && writesData(service.spec());
                })
                .map(ServiceEntry::name)
                .toList();
    }

    /** Returns the record without the kept services and their newly added dependencies. */
    RollbackRecord without(Collection<String> kept) {
        Set<String> needed = new HashSet<>();
        kept.forEach(name -> addDependencies(name, needed));
        return new RollbackRecord(
                record.services().stream()
                        .filter(entry ->
                                !kept.contains(entry.name()) && !(entry.wasAdded() && needed.contains(entry.name())))
                        .toList(),
                record.data());
    }

    private void addDependencies(String name, Set<String> needed) {
        DeployedService service = now.get(name);
        if (service != null) {
            for (String dependency :
                    DeployStages.dependencies(service.spec().fields()).keySet()) {
                if (needed.add(dependency)) {
                    addDependencies(dependency, needed);
                }
            }
        }
    }

    private boolean hasTimedOut(String name) {
        return failures.stream().anyMatch(failure -> failure.service().equals(name) && failure.timedOut());
    }

    private boolean hasFailed(String name) {
        return failures.stream().anyMatch(failure -> failure.service().equals(name));
    }

    private static String image(JsonView spec) {
        return spec.text(TASK, CONTAINER, "Image");
    }

    private static boolean writesData(JsonView spec) {
        return spec.list(TASK, CONTAINER, "Mounts").stream()
                .anyMatch(mount -> !mount.flag("ReadOnly")
                        && mount.text("Type").matches("volume|bind")
                        && !mount.text("Source").isEmpty());
    }
}
