package io.skep.apitypes.follow;

import io.skep.apitypes.json.JsonName;
import java.util.List;
import java.util.Map;

/**
 * The settings and credentials of a followed stack. {@code Username} and the fields after it are never returned.
 *
 * @param url the repository's URL
 * @param branch a branch or tag; empty for the default branch
 * @param path a directory or Compose file in the repository; empty for its root
 * @param composeFiles relative to {@code Path}; later ones override earlier ones
 * @param intervalSeconds the time between polls, from 5 to 86,400; 0 for the default
 * @param timeoutSeconds the longest time for a new version to become healthy, up to 3,600; 0 for the default
 * @param noSafe whether to use rolling updates, which neither copy nor restore data
 * @param allowHttpToken whether the token may be sent to an {@code http://} URL
 * @param username the token's user, if the server needs one
 * @param token an access token or password for HTTPS
 * @param caCert the CA certificate of the HTTPS server, as PEM
 * @param sshKey a private deploy key without a passphrase
 * @param sshKnownHosts the ssh server's host key, as {@code ssh-keyscan} prints it
 * @param envFile the content of a file of variables for the Compose file
 * @param registryLogins values of {@code X-Registry-Auth}, by registry
 */
public record FollowRequest(
        String url,
        String branch,
        String path,
        List<String> composeFiles,
        int intervalSeconds,
        int timeoutSeconds,
        boolean noSafe,
        @JsonName("AllowHTTPToken") boolean allowHttpToken,
        String username,
        String token,
        @JsonName("CACert") String caCert,
        @JsonName("SSHKey") String sshKey,
        @JsonName("SSHKnownHosts") String sshKnownHosts,
        String envFile,
        Map<String, String> registryLogins) {

    /** Omits the credentials. */
    @Override
    public String toString() {
        return "git source with branch " + branch;
    }
}
