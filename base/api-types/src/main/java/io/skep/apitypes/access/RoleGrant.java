package io.skep.apitypes.access;

import java.util.List;

/**
 * An access rule. If {@code Stacks}, {@code Labels} and {@code Nodes} are all empty, its scope is the whole cluster.
 *
 * @param subject a certificate's common name, {@code group:NAME} or {@code socket:NAME}
 * @param role {@code viewer}, {@code operator} or {@code admin}
 * @param stacks the stacks in its scope, such as {@code shop*}
 * @param labels the labels of the objects in its scope, as {@code KEY} or {@code KEY=VALUE}
 * @param nodes the nodes in its scope
 * @param allowed extra permissions as for {@code --allow}, such as {@code port:80}
 */
public record RoleGrant(
        String subject,
        String role,
        List<String> stacks,
        List<String> labels,
        List<String> nodes,
        List<String> allowed) {
    public static RoleGrant forStacks(String subject, String role, List<String> stacks) {
        return new RoleGrant(subject, role, stacks, List.of(), List.of(), List.of());
    }
}
