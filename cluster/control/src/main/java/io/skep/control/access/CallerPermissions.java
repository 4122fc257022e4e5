package io.skep.control.access;

import io.skep.common.Capabilities;
import io.skep.store.ClusterState;
import io.skep.wire.Access;
import io.skep.wire.AccessRule;
import io.skep.wire.AccessRule.Role;
import io.skep.wire.Annotations;
import io.skep.wire.ApiCaller;
import io.skep.wire.Cluster;
import io.skep.wire.Network;
import io.skep.wire.Node;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.VolumeRecord;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The permissions of one API caller under the cluster's access rules.
 *
 * <p>An object is in a rule's scope if its stack or one of its labels is. The stack comes from the label set by
 * {@code docker stack deploy}, never from the name: {@code shop_eu_key} could belong to {@code shop} or to
 * {@code shop_eu}.
 */
public final class CallerPermissions {
    /** The label by which {@code docker stack deploy} says what belongs to a stack. */
    public static final String STACK_LABEL = "com.docker.stack.namespace";

    /** Allows a viewer to see environments and the contents of configs. */
    static final String ENVIRONMENT = "environment";

    /** Begins the subject of a rule for those who come over a socket of its own. */
    public static final String SOCKET = "socket:";

    private static final String GROUP = "group:";

    private final String who;
    private final boolean administrator;
    private final boolean revoked;
    private final List<AccessRule> rules;

    private CallerPermissions(String who, boolean administrator, boolean revoked, List<AccessRule> rules) {
        this.who = who;
        this.administrator = administrator;
        this.revoked = revoked;
        this.rules = rules;
    }

    /** Returns the rules of a cluster; none before it is made. */
    public static Access access(ClusterState state) {
        Cluster cluster = state.cluster();
        return cluster == null ? Access.getDefaultInstance() : cluster.getAccess();
    }

    /** Returns what a caller may do under the given rules. */
    public static CallerPermissions of(Access access, ApiCaller caller) {
        String who = caller.getName().isEmpty() ? "an anonymous client" : caller.getName();
        boolean revoked = !caller.getFingerprint().isEmpty()
                && access.getRevokedList().stream()
                        .anyMatch(certificate -> certificate.getFingerprint().equals(caller.getFingerprint()));
        if (revoked) {
            return new CallerPermissions(who, false, true, List.of());
        }
        // A socket is made to do less, so its rule holds always.
        if (!access.getEnabled() && !caller.getName().startsWith(SOCKET)) {
            return new CallerPermissions(who, true, false, List.of());
        }
        List<AccessRule> rules = access.getRulesList().stream()
                .filter(rule -> isFor(rule.getSubject(), caller) && isUnderstood(rule))
                .toList();
        boolean administrator = rules.stream().anyMatch(rule -> rule.getRole() == Role.ADMIN);
        return new CallerPermissions(who, administrator, false, rules);
    }

    /** A rule of a later version may have a scope that is not known here: without that it would hold everywhere. */
    private static boolean isUnderstood(AccessRule rule) {
        return rule.getUnknownFields().asMap().isEmpty() && (rule.getRole() != Role.ADMIN || isUnscoped(rule));
    }

    private static boolean isFor(String subject, ApiCaller caller) {
        return subject.startsWith(GROUP)
                ? caller.getGroupsList().contains(subject.substring(GROUP.length()))
                : !subject.isEmpty() && subject.equals(caller.getName());
    }

    /** Returns how messages call the caller. */
    public String callerName() {
        return who;
    }

    public boolean isAdministrator() {
        return administrator;
    }

    /** Returns whether the caller's certificate is good for nothing any more. */
    public boolean isRevoked() {
        return revoked;
    }

    /** Returns the largest role that the caller has anywhere. */
    public Role highestRole() {
        return administrator ? Role.ADMIN : best(rules);
    }

    /** Returns the role over an object, by what its labels say. */
    public Role roleFor(Annotations annotations) {
        return roleFor(annotations.getLabelsMap());
    }

    /** Returns the role over a repository of the cluster's registry: {@code shop/web} is that of the stack shop. */
    public Role roleForRepository(String repository) {
        int slash = repository.indexOf('/');
        return roleFor(slash < 0 ? Map.of() : Map.of(STACK_LABEL, repository.substring(0, slash)));
    }

    /** Returns the role over a pinned or shared volume, which is that over its stack. */
    public Role roleFor(VolumeRecord volume) {
        return volume.getStack().isEmpty() ? roleFor(Map.of()) : roleForStack(volume.getStack());
    }

    /** Returns the role over a whole stack, which is what gives its names and volumes. */
    public Role roleForStack(String stack) {
        return roleFor(Map.of(STACK_LABEL, stack));
    }

    private Role roleFor(Map<String, String> labels) {
        return administrator
                ? Role.ADMIN
                : best(rules.stream().filter(rule -> covers(rule, labels)).toList());
    }

    /** Returns the role over a task and its container: that over its service, or over the node that has it. */
    public Role roleFor(ClusterState state, Task task) {
        Service service = state.services().get(task.getServiceId());
        Role byService = roleFor(
                service == null
                        ? task.getServiceAnnotations()
                        : service.getSpec().getAnnotations());
        Node node = state.nodes().get(task.getNodeId());
        Role byNode = node == null ? Role.NONE : roleFor(node);
        return byNode.getNumber() > byService.getNumber() ? byNode : byService;
    }

    /** Returns the role over a node, which is never more than to see it and to work with the tasks there. */
    public Role roleFor(Node node) {
        if (administrator) {
            return Role.ADMIN;
        }
        String given = node.getSpec().getAnnotations().getName();
        String name = given.isEmpty() ? node.getDescription().getHostname() : given;
        return best(rules.stream()
                .filter(rule -> isUnscoped(rule) || matchesAny(rule.getNodesList(), name))
                .toList());
    }

    /** Returns whether the role over a task may depend on the node that has it. */
    boolean hasNodeScope() {
        for (AccessRule rule : rules) {
            if (rule.getNodesCount() > 0) {
                return true;
            }
        }
        return false;
    }

    /** Returns whether something beside the roles was granted, such as a network of others by its name. */
    boolean allows(String what, String name) {
        String wanted = canonical(what, name);
        return administrator
                || granted(what).anyMatch(each -> canonical(what, each).equals(wanted));
    }

    /** As {@link #allows}, for the kinds of grant in which a star stands for any characters. */
    boolean allowsMatching(String what, String name) {
        return administrator || granted(what).anyMatch(pattern -> matches(pattern, name));
    }

    /** Returns whether a permission without a name was granted. */
    boolean hasPermission(String permission) {
        return administrator
                || rules.stream().anyMatch(rule -> rule.getAllowedList().contains(permission));
    }

    Stream<String> granted(String what) {
        return rules.stream()
                .flatMap(rule -> rule.getAllowedList().stream())
                .filter(grant -> grant.startsWith(what + ":"))
                .map(grant -> grant.substring(what.length() + 1));
    }

    /** Neither stored grants nor specs have one spelling. */
    private static String canonical(String what, String name) {
        return switch (what) {
            case "capability" -> Capabilities.canonical(name);
            case "name" -> name.toLowerCase(Locale.ROOT);
            case "mount" -> name.length() > 1 && name.endsWith("/") ? name.substring(0, name.length() - 1) : name;
            default -> name;
        };
    }

    boolean allowsNetwork(Network network) {
        return allows("network", network.getSpec().getAnnotations().getName());
    }

    /** Returns whether the environment in an object may be seen; who may change a service may see what it is. */
    public boolean canSeeEnvironment(Role role, Annotations annotations) {
        return role.getNumber() >= Role.OPERATOR_VALUE
                || rules.stream()
                        .anyMatch(rule -> rule.getAllowedList().contains(ENVIRONMENT)
                                && covers(rule, annotations.getLabelsMap()));
    }

    private static Role best(List<AccessRule> rules) {
        Role best = Role.NONE;
        for (AccessRule rule : rules) {
            // A role of a later version is none here.
            if (rule.getRole() != Role.UNRECOGNIZED && rule.getRole().getNumber() > best.getNumber()) {
                best = rule.getRole();
            }
        }
        return best;
    }

    private static boolean isUnscoped(AccessRule rule) {
        return rule.getStacksCount() == 0 && rule.getLabelsCount() == 0 && rule.getNodesCount() == 0;
    }

    private static boolean covers(AccessRule rule, Map<String, String> labels) {
        String stack = labels.get(STACK_LABEL);
        return isUnscoped(rule)
                || (stack != null && matchesAny(rule.getStacksList(), stack))
                || rule.getLabelsList().stream().anyMatch(wanted -> hasLabel(labels, wanted));
    }

    private static boolean hasLabel(Map<String, String> labels, String wanted) {
        int equals = wanted.indexOf('=');
        return equals < 0
                ? labels.containsKey(wanted)
                : wanted.substring(equals + 1).equals(labels.get(wanted.substring(0, equals)));
    }

    private static boolean matchesAny(List<String> patterns, String name) {
        return patterns.stream().anyMatch(pattern -> matches(pattern, name));
    }

    /** Returns whether a name is what a pattern says, in which a star stands for any characters. */
    static boolean matches(String pattern, String name) {
        List<String> parts = new ArrayList<>();
        for (String part : pattern.split("\\*", -1)) {
            parts.add(Pattern.quote(part));
        }
        return Pattern.compile(String.join(".*", parts), Pattern.DOTALL)
                .matcher(name)
                .matches();
    }

    @Override
    public boolean equals(@Nullable Object other) {
        return other instanceof CallerPermissions rights
                && administrator == rights.administrator
                && revoked == rights.revoked
                && rules.equals(rights.rules);
    }

    @Override
    public int hashCode() {
        return Objects.hash(administrator, revoked, rules);
    }
}
