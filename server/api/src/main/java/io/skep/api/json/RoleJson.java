package io.skep.api.json;

import io.skep.apitypes.ApiException;
import io.skep.apitypes.access.RoleGrant;
import io.skep.control.access.login.DashboardLogins;
import io.skep.wire.AccessRule;
import io.skep.wire.AccessRule.Role;
import java.util.Locale;

/** Maps the role in an access rule or an invitation. */
public final class RoleJson {
    private RoleJson() {}

    /** Also accepts the role of a login that has no access to the API. */
    public static Role readWithGuest(String text) {
        return text.equalsIgnoreCase(DashboardLogins.GUEST) ? Role.NONE : read(text);
    }

    public static RoleGrant write(AccessRule rule) {
        return new RoleGrant(
                rule.getSubject(),
                rule.getRole() == Role.NONE ? DashboardLogins.GUEST : EnumNames.lower(rule.getRole()),
                rule.getStacksList(),
                rule.getLabelsList(),
                rule.getNodesList(),
                rule.getAllowedList());
    }

    public static Role read(String text) {
        return switch (text.toLowerCase(Locale.ROOT)) {
            case "viewer" -> Role.VIEWER;
            case "operator" -> Role.OPERATOR;
            case "admin" -> Role.ADMIN;
            default ->
                throw new ApiException(
                        400,
                        "invalid role \"" + text
                                + "\": expected viewer, operator or admin, or guest in \"skep user invite\" and \"skep user role\"");
        };
    }
}
