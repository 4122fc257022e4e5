package io.skep.registry;

import io.skep.common.label.SkepLabel;
import io.skep.control.access.CallerPermissions;
import io.skep.control.model.ImagesInUse;
import io.skep.image.RegistryStore;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Access;
import io.skep.wire.AccessRule.Role;
import io.skep.wire.ApiCaller;
import io.skep.wire.Node;
import io.skep.wire.NodeRole;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Decides which repositories of the cluster registry a client may read or write. */
@FunctionalInterface
public interface RegistryPermissions {

    RegistryPermissions ALL = (_, _) -> Optional.empty();

    /** Returns the reason for denying the read or write, or empty if it is allowed. */
    Optional<String> denialReason(String repository, boolean change);

    default boolean mayRead(String repository) {
        return denialReason(repository, false).isEmpty();
    }

    /** Users may access the repositories of the stacks they operate. */
    static RegistryPermissions ofCaller(Supplier<Access> rules, ApiCaller caller) {
        return (repository, _) -> CallerPermissions.of(rules.get(), caller)
                                .roleForRepository(repository)
                                .getNumber()
                        >= Role.OPERATOR_VALUE
                ? Optional.empty()
                : Optional.of("access denied: repository " + repository
                        + " is outside the stacks you operate; a stack's repositories are named STACK/NAME");
    }

    /** A worker may only pull the repositories of its tasks: pushing would let it control what runs on managers. */
    static RegistryPermissions ofNode(Supplier<ClusterState> newest, String nodeId) {
        // Read the state once per request, even for a catalog request that checks many repositories.
        AtomicReference<@Nullable ClusterState> read = new AtomicReference<>();
        return (repository, change) -> {
            ClusterState state = Objects.requireNonNullElseGet(read.get(), newest);
            read.set(state);
            Node node = state.nodes().get(nodeId);
            if (node == null) {
                return Optional.of("this node is no longer a member of the cluster");
            }
            String granted = node.getSpec().getAnnotations().getLabelsOrDefault(SkepLabel.REGISTRY.key(), "");
            String needed = change ? "push" : "pull";
            if (node.getRole() == NodeRole.MANAGER
                    || granted.equals("push")
                    || granted.equals(needed)
                    || (!change
                            && ImagesInUse.ofNode(state, nodeId)
                                    .anyMatch(image -> RegistryStore.isInRepository(image, repository)))) {
                return Optional.empty();
            }
            return Optional.of("a worker may only pull the images of its tasks; to allow it to " + needed + " "
                    + repository + " and all other repositories, run: skep node label " + DisplayFormat.name(node) + " "
                    + SkepLabel.REGISTRY.key() + "=" + needed);
        };
    }
}
