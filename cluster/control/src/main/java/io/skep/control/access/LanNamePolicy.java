package io.skep.control.access;

import io.skep.common.label.SkepLabel;
import io.skep.store.ClusterState;
import io.skep.wire.AccessRule.Role;
import io.skep.wire.Annotations;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Restricts which LAN DNS names an operator's service may use.
 *
 * <p>A new name from the label requires a grant. A service with a published port also gets names derived from its own
 * (see {@code LanDnsZone}); these require a grant only if they would take over a name that resolves to another owner's
 * service.
 */
final class LanNamePolicy {

    private static final String WILDCARD = "*";

    private final ClusterState state;
    private final CallerPermissions rights;

    LanNamePolicy(ClusterState state, CallerPermissions rights) {
        this.state = state;
        this.rights = rights;
    }

    /** Returns the names that a service's label gives it. */
    private static List<String> labelled(ServiceSpec spec) {
        return split(spec.getAnnotations()
                .getLabelsOrDefault(
                        SkepLabel.NAME.key(),
                        spec.getTask().getContainer().getLabelsOrDefault(SkepLabel.NAME.key(), "")));
    }

    private static List<String> split(String label) {
        return Arrays.stream(label.split("[,\\s]+", -1))
                .filter(name -> !name.isEmpty())
                .toList();
    }

    /** Returns why the names in the label are denied, or null. The spec before the update may keep its own. */
    @Nullable
    String denial(Map<String, String> labels, ServiceSpec current) {
        String label = labels.getOrDefault(SkepLabel.NAME.key(), "");
        if (rights.allows("name", label)) {
            return null;
        }
        return split(label).stream()
                .filter(name ->
                        !rights.allows("name", name) && !labelled(current).contains(name))
                .findFirst()
                .map(name -> "it requests the LAN DNS name " + name + " with the label " + SkepLabel.NAME.key()
                        + Grants.hint("name", name))
                .orElse(null);
    }

    /**
     * Returns why a derived name is denied, or null.
     *
     * @param current the spec before the update, whose names it may keep
     */
    @Nullable
    String takeoverDenial(ServiceSpec spec, ServiceSpec current) {
        List<String> had = derived(current);
        return derived(spec).stream()
                .filter(name -> !had.contains(name) && !rights.allows("name", name) && takesOver(spec, name))
                .findFirst()
                .map(name -> "publishing a port would take over the LAN DNS name " + name + " from another service"
                        + Grants.hint("name", name))
                .orElse(null);
    }

    private boolean takesOver(ServiceSpec spec, String name) {
        Annotations own = spec.getAnnotations();
        boolean isShort = name.equals(shortName(own));
        // shop_web, shop-web and web.shop are within the stack's namespace, whatever wildcard covers them.
        boolean unqualified = isShort || shortName(own).isEmpty();
        for (Service service : state.services().values()) {
            ServiceSpec other = service.getSpec();
            if (other.getAnnotations().getName().equals(own.getName())) {
                continue;
            }
            if (unqualified && labelled(other).contains(WILDCARD) && !rights.allows("name", WILDCARD)) {
                return true;
            }
            // A short name yields to all others, and two stacks with the same one both lose it.
            if (!isShort
                    && derived(other).contains(name)
                    && rights.roleFor(other.getAnnotations()).getNumber() < Role.OPERATOR_VALUE
                    && hasNameServer()) {
                return true;
            }
        }
        return false;
    }

    /** Returns whether a service has a name by its label or automatically. */
    static boolean hasName(ServiceSpec spec, String name) {
        return labelled(spec).stream().anyMatch(name::equalsIgnoreCase)
                || derived(spec).contains(name);
    }

    private boolean hasNameServer() {
        return state.nodes().values().stream()
                .anyMatch(node -> node.getDescription().getAnswersNames());
    }

    /** Returns the names, in lower case, that a service gets automatically. */
    private static List<String> derived(ServiceSpec spec) {
        if (spec.getEndpoint().getPortsCount() == 0 && labelled(spec).isEmpty()) {
            return List.of();
        }
        String full = spec.getAnnotations().getName().toLowerCase(Locale.ROOT);
        String inStack = shortName(spec.getAnnotations());
        String stack = StackNames.of(spec.getAnnotations()).toLowerCase(Locale.ROOT);
        return Stream.concat(
                        Stream.of(full, full.replace('_', '-')),
                        inStack.isEmpty() ? Stream.empty() : Stream.of(inStack + "." + stack, inStack))
                .toList();
    }

    /** Returns {@code web} for the service {@code shop_web} of the stack {@code shop}, else the empty string. */
    private static String shortName(Annotations service) {
        String stack = StackNames.of(service);
        return !stack.isEmpty() && service.getName().startsWith(stack + "_")
                ? service.getName().substring(stack.length() + 1).toLowerCase(Locale.ROOT)
                : "";
    }
}
