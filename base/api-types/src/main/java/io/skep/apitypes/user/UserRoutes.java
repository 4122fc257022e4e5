package io.skep.apitypes.user;

import io.skep.apitypes.ApiRoute;
import io.skep.apitypes.None;
import java.util.List;

/** Users. A user has a role, and certificates, passkeys, invitations and tokens. */
public final class UserRoutes {
    /** Lists the users with their roles and credentials. */
    public static final ApiRoute<None, None, List<UserSummary>> PEOPLE =
            ApiRoute.of("GET", "/skep/people").returnsList(UserSummary.class);

    /** Lists all credentials by user, for {@code skep user ls}. */
    public static final ApiRoute<None, None, List<CredentialSummary>> LIST =
            ApiRoute.of("GET", "/skep/users").returnsList(CredentialSummary.class);

    /**
     * Records a user's certificate and role, for {@code skep user add}. This enables access control, and replaces the
     * user's previous rules.
     */
    public static final ApiRoute<None, NewUser, None> ADD =
            ApiRoute.of("POST", "/skep/users").takes(NewUser.class);

    /** Creates a token that passes the login of one app, for {@code skep user token}. */
    public static final ApiRoute<None, IssuedToken.Request, IssuedToken> ADD_TOKEN = ApiRoute.of(
                    "POST", "/skep/users/{name}/tokens")
            .takes(IssuedToken.Request.class)
            .returns(IssuedToken.class)
            .withStatus(201);

    /** Sets the role of all certificates, passkeys and invitations of a user, for {@code skep user role}. */
    public static final ApiRoute<None, UserRole, None> SET_ROLE =
            ApiRoute.of("POST", "/skep/users/{name}/role").takes(UserRole.class);

    /** Renames a credential, for {@code skep user rename}. */
    public static final ApiRoute<None, CredentialName, None> RENAME =
            ApiRoute.of("POST", "/skep/credentials/{id}/name").takes(CredentialName.class);

    /** Revokes all credentials and rules of a user, or one credential by its ID. {@code skep user rm} uses it. */
    public static final ApiRoute<None, None, None> REMOVE = ApiRoute.of("DELETE", "/skep/users/{name}");

    private UserRoutes() {}
}
