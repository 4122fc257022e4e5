package io.skep.control.access;

import io.skep.common.container.Capabilities;
import io.skep.common.label.StackLabels;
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

    /** Allows a viewer to see environments and the contents of configs. */
    static final String ENVIRONMENT = "environment";

    /** The subject prefix of a rule for the clients of a dedicated socket. */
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

    /** Returns the access rules; there are none until the cluster is initialized. */
    public static Access access(ClusterState state) {
        Cluster cluster = state.cluster();
        return cluster == null ? Access.getDefaultInstance() : cluster.getAccess();
    }

    public static CallerPermissions of(Access access, ApiCaller caller) {
        String who = caller.getName().isEmpty() ? "an anonymous client" : caller.getName();
        // A dashboard login has the role of its invitation, even with access control disabled.
        if (!caller.getLoginId().isEmpty()) {
            AccessRule rule = caller.getLoginRule();
            return new CallerPermissions(who, rule.getRole() == Role.ADMIN, false, List.of(rule));
        }
        boolean revoked = !caller.getFingerprint().isEmpty()
                && access.getRevokedList().stream()
                        .anyMatch(certificate -> certificate.getFingerprint().equals(caller.getFingerprint()));
        if (revoked) {
            return new CallerPermissions(who, false, true, List.of());
        }
        // A dedicated socket exists to restrict its clients, so its rule applies even with access control disabled.
        if (!access.getEnabled() && !caller.getName().startsWith(SOCKET)) {
            return new CallerPermissions(who, true, false, List.of());
        }
        List<AccessRule> rules = access.getRulesList().stream()
                .filter(rule -> isFor(rule.getSubject(), caller) && isUnderstood(rule))
                .toList();
        boolean administrator = rules.stream().anyMatch(rule -> rule.getRole() == Role.ADMIN);
        return new CallerPermissions(who, administrator, false, rules);
    }

    /**
     * A rule from a newer release may have an unknown scope. Ignoring only the scope would apply the rule everywhere.
     */
    private static boolean isUnderstood(AccessRule rule) {
        return rule.getUnknownFields().asMap().isEmpty() && (rule.getRole() != Role.ADMIN || isUnscoped(rule));
    }

    private static boolean isFor(String subject, ApiCaller caller) {
        return subject.startsWith(GROUP)
                ? caller.getGroupsList().contains(subject.substring(GROUP.length()))
                : !subject.isEmpty() && subject.equals(caller.getName());
    }

    /** Returns the caller's name for messages. */
    public String callerName() {
        return who;
    }

    public boolean isAdministrator() {
        return administrator;
    }

    /** Returns whether the caller's certificate has been revoked. */
    public boolean isRevoked() {
        return revoked;
    }

    /** Returns the caller's highest role in any scope. */
    public Role highestRole() {
        return administrator ? Role.ADMIN : best(rules);
    }

    /** Returns the role for an object, based on its labels. */
    public Role roleFor(Annotations annotations) {
        return roleFor(annotations.getLabelsMap());
    }

    /** Returns the role for a cluster registry repository: {@code shop/web} belongs to the stack {@code shop}. */
    public Role roleForRepository(String repository) {
        int slash = repository.indexOf('/');
        return roleFor(slash < 0 ? Map.of() : Map.of(StackLabels.NAMESPACE, repository.substring(0, slash)));
    }

    /** Returns the role for a pinned or shared volume, which is the role for its stack. */
    public Role roleFor(VolumeRecord volume) {
        return volume.getStack().isEmpty() || StackLabels.isProject(volume.getStack())
                ? roleFor(Map.of())
                : roleForStack(volume.getStack());
    }

    /** Returns the role for a whole stack, which governs the use of its names and volumes. */
    public Role roleForStack(String stack) {
        return roleFor(Map.of(StackLabels.NAMESPACE, stack));
    }

    /** Returns whether a rule for one of these subjects makes the caller an operator of a stack. */
    boolean operatesAs(List<String> subjects, String stack) {
        return administrator
                || rules.stream().anyMatch(rule -> subjects.contains(rule.getSubject()) && operates(rule, stack));
    }

    /** Returns whether a rule makes its subject an operator of a whole stack. */
    public static boolean operates(AccessRule rule, String stack) {
        return best(List.of(rule)).getNumber() >= Role.OPERATOR_VALUE
                && covers(rule, Map.of(StackLabels.NAMESPACE, stack));
    }

    private Role roleFor(Map<String, String> labels) {
        return administrator
                ? Role.ADMIN
                : best(rules.stream().filter(rule -> covers(rule, labels)).toList());
    }

    /** Returns the role for a task and its container: the higher of the roles for its service and its node. */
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

    /** Returns the role for a node. Below admin, it allows at most viewing the node and working with its tasks. */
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

    /** Returns whether the role for a task may depend on its node. */
    boolean hasNodeScope() {
        for (AccessRule rule : rules) {
            if (rule.getNodesCount() > 0) {
                return true;
            }
        }
        return false;
    }

    /** Returns whether the caller has a grant such as {@code network:NAME}. */
    boolean allows(String what, String name) {
        String wanted = canonical(what, name);
        return administrator
                || granted(what).anyMatch(each -> canonical(what, each).equals(wanted));
    }

    /** Like {@link #allows}, for the kinds of grant that support the wildcard {@code *}. */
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

    /** Normalizes a name, because both stored grants and specs can spell it in several ways. */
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

    /** Returns whether the caller may see an object's environment variables. Its operators always may. */
    public boolean canSeeEnvironment(Role role, Annotations annotations) {
        return role.getNumber() >= Role.OPERATOR_VALUE
                || rules.stream()
                        .anyMatch(rule -> rule.getAllowedList().contains(ENVIRONMENT)
                                && covers(rule, annotations.getLabelsMap()));
    }

    private static Role best(List<AccessRule> rules) {
        Role best = Role.NONE;
        for (AccessRule rule : rules) {
            // A role from a newer release grants nothing.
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
        String stack = labels.get(StackLabels.NAMESPACE);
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

    /** Returns whether a name matches a pattern in which {@code *} matches any characters. */
    public static boolean matches(String pattern, String name) {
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
