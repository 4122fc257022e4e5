package io.skep.cli.compose;

import io.skep.cli.ps.ListedContainer;
import io.skep.cli.service.ServiceTarget;
import io.skep.common.json.JsonView;
import io.skep.compose.deploy.ComposeDeployer;
import io.skep.compose.deploy.ServiceSelection;
import io.skep.compose.deploy.SpecEdits;
import io.skep.compose.deploy.StackPlan;
import io.skep.compose.deploy.StackVolumes;
import io.skep.compose.file.ComposeNode;
import io.skep.compose.spec.StackModel;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Says so when a command does something else than Docker Compose would. Each note has a row in the reference. */
final class DifferenceNotes {
    private final Consumer<String> progress;

    DifferenceNotes(Consumer<String> progress) {
        this.progress = progress;
    }

    void ofOptions(ComposeOptions options) {
        if (options.parallel != null) {
            note("--parallel has no effect; each node limits its own downloads");
        }
        if (options.compatibility) {
            note("--compatibility has no effect; container names keep their hyphens");
        }
    }

    /** Only for new services, so that it is not repeated. */
    void ofCreation(StackModel stack, StackPlan plan) {
        Set<String> created = plan.services().stream()
                .filter(step -> step.id().isEmpty())
                .map(StackPlan.ServiceStep::name)
                .collect(Collectors.toSet());
        note(
                "a service without the key restart (%s) is restarted after a failure; restart: \"no\" prevents that",
                stack.services().stream()
                        .filter(service -> created.contains(service.name()) && restartsUnasked(service))
                        .map(ServiceSelection::key));
    }

    private static boolean restartsUnasked(StackModel.Service service) {
        return !service.origin().get("restart").isPresent()
                && !service.origin().get("deploy").get("restart_policy").isPresent()
                && !new JsonView(service.spec())
                        .text(SpecEdits.TASK, "RestartPolicy", "Condition")
                        .equals("none");
    }

    /** For {@code start} and {@code restart}. */
    void ofReplacement(Stream<ListedContainer> containers) {
        note(
                "a new container replaces %s; files outside volumes and mounts are not kept",
                containers.filter(each -> !each.state().equals("created")).map(ListedContainer::name));
    }

    /** For {@code down} and {@code rm}. */
    void ofRemoval(List<ListedContainer> containers, boolean deletesVolumes) {
        note(
                "this also removes %s, which skep compose run has started",
                containers.stream()
                        .filter(each -> each.isOneOff() && each.isUp())
                        .map(ListedContainer::name));
        if (!deletesVolumes) {
            note(
                    "the next up reuses the anonymous volumes of %s; up -V starts with empty ones",
                    containers.stream()
                            .filter(DifferenceNotes::hasAnonymousVolume)
                            .map(each -> each.owner().shortName()));
        }
    }

    void ofWait(List<String> completed) {
        note("the exit of %s with 0 counts as a success", completed.stream());
    }

    void ofKill(List<ServiceTarget> stopped) {
        note("the stop signal precedes SIGKILL for %s", stopped.stream().map(ServiceTarget::shortName));
    }

    /** @param containers those of the service that {@code run} names */
    void ofRun(ComposeNode service, List<ListedContainer> containers, boolean remove, boolean detach) {
        if (!remove) {
            note("the container is removed " + (detach ? "a day after" : "when") + " the command ends");
        }
        note(
                "the container does not get the service's %s",
                Stream.of("hostname", "labels").filter(key -> service.get(key).isSet()));
        if (containers.stream().anyMatch(DifferenceNotes::hasAnonymousVolume)) {
            note("the container uses the service's anonymous volumes, not new ones");
        }
    }

    private static boolean hasAnonymousVolume(ListedContainer container) {
        return container.mounts().stream()
                .anyMatch(name -> StackVolumes.isAnonymousOf(container.owner().name(), name));
    }

    /** Prints nothing without a name. */
    private void note(String text, Stream<String> names) {
        String list = names.distinct().collect(Collectors.joining(", "));
        if (!list.isEmpty()) {
            note(text.replace("%s", list));
        }
    }

    private void note(String text) {
        progress.accept(ComposeDeployer.differenceNote(text));
    }
}
