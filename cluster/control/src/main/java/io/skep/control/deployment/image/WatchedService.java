package io.skep.control.deployment.image;

import io.skep.common.image.CpuArchitecture;
import io.skep.common.image.UpdatedImages;
import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.control.access.CallerPermissions;
import io.skep.control.access.CommandPolicy;
import io.skep.control.access.ImagePolicy;
import io.skep.control.access.login.DashboardLogins;
import io.skep.control.data.volume.KeptImageVolumes;
import io.skep.control.model.CommandException;
import io.skep.control.model.Constraint;
import io.skep.control.model.Constraints;
import io.skep.control.model.PlatformMatcher;
import io.skep.control.model.StackUpdates;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.ApiCaller;
import io.skep.wire.Command;
import io.skep.wire.ImageCandidate;
import io.skep.wire.ImageWatch;
import io.skep.wire.NewerRelease;
import io.skep.wire.Node;
import io.skep.wire.Placement;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.StackUpdate;
import io.skep.wire.UpdateServiceRequest;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** A service whose update policy is in effect, in one state of the cluster. */
public record WatchedService(ClusterState state, Service service, ImageWatch watch, ImageUpdatePolicy policy) {
    /** Returns null if the service has no policy, or has labels that an earlier release stored. */
    public static @Nullable WatchedService of(ClusterState state, String serviceId) {
        ImageWatch watch = state.imageWatches().get(serviceId);
        Service service = state.services().get(serviceId);
        if (watch == null || service == null) {
            return null;
        }
        try {
            ImageUpdatePolicy policy = ImageUpdatePolicy.parse(state, service.getSpec());
            return policy == null ? null : new WatchedService(state, service, watch, policy);
        } catch (CommandException e) {
            return null;
        }
    }

    /** Like {@link #of}, but throws {@link CommandException} instead of returning null. */
    public static WatchedService require(ClusterState state, Service service) {
        WatchedService watched = of(state, service.getId());
        if (watched == null) {
            String name = DisplayFormat.serviceName(service);
            throw new CommandException(
                    CommandException.Code.INVALID_ARGUMENT,
                    "service " + name + " has no update policy; set one with skep service update --label-add "
                            + SkepLabel.UPDATE.key() + "=notify " + name);
        }
        return watched;
    }

    /** Returns all of them, by name. */
    public static List<WatchedService> all(ClusterState state) {
        return state.imageWatches().values().stream()
                .flatMap(watch -> Stream.ofNullable(of(state, watch.getId())))
                .sorted(Comparator.comparing(WatchedService::name))
                .toList();
    }

    public String id() {
        return service.getId();
    }

    public String name() {
        return DisplayFormat.serviceName(service);
    }

    public String stack() {
        return StackUpdates.stackOf(service);
    }

    public String image() {
        return service.getSpec().getTask().getContainer().getImage();
    }

    public String registryAuth() {
        return service.getSpec().getTask().getContainer().getPullOptions().getRegistryAuth();
    }

    /** Returns whether the last check was for the current image and policy. */
    public boolean isChecked() {
        return watch.getCheck().getImage().equals(image())
                && watch.getCheck().getPolicy().equals(policy.mode());
    }

    /** Returns the newest release that the policy does not install. */
    public Optional<NewerRelease> newerRelease() {
        return isChecked() && watch.getCheck().hasNewerRelease()
                ? Optional.of(watch.getCheck().getNewerRelease())
                : Optional.empty();
    }

    boolean needsCheck() {
        return !isChecked() || watch.getCheck().getRequests() != watch.getRequests();
    }

    /** Returns why the owner may no longer update the service, or null. Needs the unfiltered state. */
    public @Nullable String ownerDenial() {
        return watch.hasOwner() ? denial(watch.getOwner()) : null;
    }

    /** Returns why a user may not update the service to another image of its repository, or null. */
    public @Nullable String denial(ApiCaller user) {
        if (!user.getLoginId().isEmpty() && !DashboardLogins.isCurrent(state, user)) {
            return "access denied: the login of " + user.getName() + " was revoked";
        }
        CallerPermissions permissions = CallerPermissions.of(CallerPermissions.access(state), user);
        CommandPolicy.Denial denial = CommandPolicy.denial(
                state,
                permissions,
                Command.newBuilder()
                        .setUpdateService(UpdateServiceRequest.newBuilder()
                                .setServiceId(id())
                                .setSpec(service.getSpec()))
                        .build());
        if (denial != null) {
            return denial.hidden()
                    ? "access denied: " + permissions.callerName() + " has no role for this service"
                    : denial.text();
        }
        // A service may keep an image that its operator cannot read, but that reveals no other tags.
        return new ImagePolicy(state, permissions).denial(image());
    }

    /**
     * Returns whether the service had an image before, or another service of its stack, such as a migration, went back
     * from it.
     */
    public boolean hasTried(String image) {
        return wasDeployed(image)
                || state.imageWatches().values().stream()
                        .filter(other -> other.getCheck().getCandidatesList().stream()
                                .anyMatch(candidate -> candidate.getImage().equals(image)))
                        .filter(other -> Stream.ofNullable(state.services().get(other.getId()))
                                .map(StackUpdates::stackOf)
                                .anyMatch(stack()::equals))
                        .flatMap(other -> Stream.ofNullable(of(state, other.getId())))
                        .anyMatch(other -> other.isChecked() && other.wasDeployed(image));
    }

    /** An update that ended before it started the image does not count. */
    boolean wasDeployed(String image) {
        return attempt(image).isPresent() && abortedUpdate(image).isEmpty();
    }

    Optional<StackUpdate> abortedUpdate(String image) {
        return updateTo(image)
                .filter(update -> update.getPhase() == StackUpdate.Phase.SUPERSEDED
                        || (update.getPhase() == StackUpdate.Phase.ABORTED && !update.getCancelled()));
    }

    Optional<StackUpdate> updateTo(String image) {
        return attempt(image).map(attempt -> state.stackUpdates().get(attempt.getUpdateId()));
    }

    private Optional<ImageWatch.Attempt> attempt(String image) {
        String digest = UpdatedImages.digest(image);
        return watch.getAttemptsList().stream()
                .filter(attempt -> attempt.getDigest().equals(digest))
                .findFirst();
    }

    /** Returns the platforms that an image lacks, of the nodes that can run the service now. */
    public List<String> missingPlatforms(ImageCandidate candidate) {
        Placement placement = service.getSpec().getTask().getPlacement();
        List<Constraint> constraints = Constraints.of(placement);
        // Without platforms in the spec, only its tasks show where the current image runs.
        Stream<Node> nodes = placement.getPlatformsCount() == 0
                ? state.tasksOfService(id()).stream()
                        .filter(TaskStates::isDesired)
                        .flatMap(task -> Stream.ofNullable(state.nodes().get(task.getNodeId())))
                : state.nodes().values().stream().filter(node -> Constraints.match(constraints, node));
        return nodes.map(node -> node.getDescription().getPlatform())
                .filter(platform -> PlatformMatcher.match(placement.getPlatformsList(), platform)
                        && !PlatformMatcher.match(candidate.getPlatformsList(), platform))
                .map(platform -> platform.getOs() + "/"
                        + CpuArchitecture.ofSwarm(platform.getArchitecture()).name())
                .sorted()
                .distinct()
                .toList();
    }

    /**
     * Returns the spec with another image and its volumes. It keeps the platforms, which the owner may have narrowed.
     */
    public ServiceSpec specWith(String image) {
        ServiceSpec.Builder spec = service.getSpec().toBuilder();
        spec.getTaskBuilder().getContainerBuilder().setImage(image);
        KeptImageVolumes.keepAdded(spec, CandidateVolumes.change(this, image));
        return spec.build();
    }

    /**
     * Returns whether a spec comes from an unchanged Compose file, and would undo an update or repeat a failed one.
     * {@code docker stack deploy} sends such specs.
     */
    public boolean isStaleDeployment(ServiceSpec spec) {
        String label = StackLabels.IMAGE;
        String declared = spec.getAnnotations().getLabelsOrDefault(label, "");
        String wanted = spec.getTask().getContainer().getImage();
        return UpdatedImages.isSameTag(wanted, declared)
                && UpdatedImages.keeps(
                        spec.getAnnotations().getLabelsOrDefault(SkepLabel.UPDATE.key(), ""),
                        service.getSpec().getAnnotations().getLabelsOrDefault(label, ""),
                        declared,
                        image())
                && !UpdatedImages.digest(wanted).equals(UpdatedImages.digest(image()))
                && (UpdatedImages.isNewerVersion(image(), wanted) || hasTried(wanted));
    }
}
