package io.skep.control.deployment.update;

import io.skep.common.image.UpdatedImages;
import io.skep.control.data.mount.MountData;
import io.skep.control.data.volume.DatabaseServices;
import io.skep.control.model.ComposeBehaviour;
import io.skep.control.model.Lookups;
import io.skep.control.model.StackUpdates;
import io.skep.control.model.TaskStates;
import io.skep.control.service.dependency.DependencyStartup;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.ContainerSpec;
import io.skep.wire.Service;
import io.skep.wire.StackUpdate;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * Finds the services whose previous image must not start again, because a new image may have changed data that a
 * rollback does not restore.
 *
 * <p>An application migrates its database over the network, and few files declare that. So the data of any service
 * counts for its whole stack.
 */
public final class DataExposure {
    private final ClusterState state;
    private final StackUpdate update;
    private final List<Service> services;
    private final Map<String, Service> previous;
    private final List<Service> holders;

    DataExposure(ClusterState state, StackUpdate update) {
        this.state = state;
        this.update = update;
        this.services = StackUpdates.services(state, update.getStack());
        this.previous = UpdateRecords.byName(update.getPreviousList());
        this.holders = update.getProtectsData()
                ? List.of()
                : services.stream()
                        .filter(service -> holdsData(service) && existedBefore(service))
                        .toList();
    }

    /** Returns the names of the services that must not return to their previous image, including pruned ones. */
    List<String> exposedServices() {
        return exposedBy(this::mayHaveStarted);
    }

    /** Returns whether a finished deployment may have exposed any. Its tasks may have left the history by now. */
    boolean isPossible() {
        return !possiblyExposed().isEmpty();
    }

    /** Returns the services that a rollback without the data would give an image from before a change of that data. */
    public static List<String> ofRollback(ClusterState before, StackUpdate rollback) {
        return rollback.getRequest().getPlain() ? new DataExposure(before, rollback).possiblyExposed() : List.of();
    }

    private List<String> possiblyExposed() {
        return exposedBy(
                service -> !update.getKeptReason().isEmpty() || !wasRejected(service) || mayHaveStarted(service));
    }

    private List<String> exposedBy(Predicate<Service> started) {
        List<Service> writers = services.stream()
                .filter(service -> hasNewImage(service) && started.test(service) && reachesData(service))
                .toList();
        return previous.values().stream()
                .filter(earlier -> writers.stream().anyMatch(writer -> exposes(writer, earlier)))
                .map(DisplayFormat::serviceName)
                .toList();
    }

    /** A service whose new image never started may still find its data migrated by a job or by a sibling. */
    private boolean exposes(Service writer, Service earlier) {
        Service current = state.services().byName(DisplayFormat.serviceName(earlier));
        boolean related = UpdatedImages.repository(image(writer)).equals(UpdatedImages.repository(image(earlier)))
                || sharesMount(writer, earlier);
        if (current == null) {
            return related && !isSame(image(writer), image(earlier));
        }
        return hasNewImage(current) && (related || current.getId().equals(writer.getId()) || runsOnce(writer));
    }

    private boolean runsOnce(Service service) {
        return TaskStates.isJob(service)
                || tasksWithImage(service).stream().anyMatch(task -> ComposeBehaviour.hasFinished(service, task));
    }

    static boolean sharesMount(Service one, Service other) {
        return !Collections.disjoint(sources(one), sources(other));
    }

    private static List<String> sources(Service service) {
        return MountData.declared(service).stream()
                .filter(data -> !data.name().isEmpty() && !(data instanceof MountData.SystemFile))
                .map(MountData::name)
                .toList();
    }

    private boolean hasNewImage(Service service) {
        Service earlier = previous.get(DisplayFormat.serviceName(service));
        return (earlier == null ? previous.values().stream() : Stream.of(earlier))
                .noneMatch(each -> isSame(image(each), image(service)));
    }

    /** Two tags may name one digest. */
    private static boolean isSame(String image, String other) {
        return image.substring(image.indexOf('@') + 1).equals(other.substring(other.indexOf('@') + 1));
    }

    /** A node that was told to start a task may have done so without a report, unless it has named an obstacle. */
    private boolean mayHaveStarted(Service service) {
        boolean rejected = wasRejected(service);
        return tasksWithImage(service).stream()
                .anyMatch(task -> switch (task.getStatus().getState()) {
                    case NEW, PENDING, REJECTED -> false;
                    case ASSIGNED, ACCEPTED, PREPARING, READY ->
                        !rejected
                                && task.getDesiredState() != TaskState.READY
                                && task.getStatus().getErr().isEmpty();
                    default -> !task.getNodeId().isEmpty();
                });
    }

    private boolean wasRejected(Service service) {
        return tasksWithImage(service).stream()
                .anyMatch(task -> task.getStatus().getState() == TaskState.REJECTED);
    }

    private List<Task> tasksWithImage(Service service) {
        return state.tasksOfService(service.getId()).stream()
                .filter(task -> task.getSpec().getContainer().getImage().equals(image(service)))
                .toList();
    }

    private boolean reachesData(Service service) {
        // Its own anonymous volumes end with its task, but those of a database that keeps running do not.
        return holders.stream()
                        .anyMatch(holder -> !holder.getId().equals(service.getId())
                                || data(holder).anyMatch(data -> data.outlivesTask(holder.getSpec())))
                || RestoreScope.neighbours(state, update.getStack(), List.of(service))
                        .anyMatch(other -> holdsData(other) && mayUse(service, other));
    }

    /**
     * Stacks often share a network only for a proxy, which must not cost them their rollback. One whose own data is
     * restored most likely has its own database too.
     */
    private boolean mayUse(Service service, Service other) {
        return refersTo(service, other) || (!update.getProtectsData() && DatabaseServices.isDatabase(state, other));
    }

    private boolean refersTo(Service service, Service other) {
        ContainerSpec container = container(service);
        Set<String> names = new HashSet<>(Set.of(DisplayFormat.serviceName(other)));
        names.addAll(aliases(other));
        services.forEach(own -> aliases(own).forEach(names::remove));
        return DependencyStartup.direct(state, service).contains(other)
                || Stream.of(container.getEnvList(), container.getCommandList(), container.getArgsList())
                        .flatMap(List::stream)
                        .flatMap(text -> Stream.of(text.split("[^\\w.-]+", -1)))
                        .anyMatch(names::contains);
    }

    private static List<String> aliases(Service service) {
        return Lookups.networksOf(service.getSpec()).stream()
                .flatMap(network -> network.getAliasesList().stream())
                .toList();
    }

    /** The previous version does not use a database that this deployment has added. */
    private boolean existedBefore(Service holder) {
        return previous.containsKey(DisplayFormat.serviceName(holder))
                || previous.values().stream().anyMatch(earlier -> sharesMount(earlier, holder));
    }

    private boolean holdsData(Service service) {
        return data(service).findAny().isPresent();
    }

    private Stream<MountData> data(Service service) {
        return MountData.of(state, service).stream()
                .filter(data -> data.isWritableData()
                        && !data.isDisposable(service.getSpec().getAnnotations()));
    }

    private static String image(Service service) {
        return container(service).getImage();
    }

    private static ContainerSpec container(Service service) {
        return service.getSpec().getTask().getContainer();
    }
}
