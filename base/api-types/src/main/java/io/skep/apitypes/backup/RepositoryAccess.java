package io.skep.apitypes.backup;

import io.skep.apitypes.json.JsonName;
import io.skep.apitypes.json.OmitEmpty;

/**
 * A restic repository with its credentials.
 *
 * @param location a directory on the nodes, or a location that starts with {@code sftp:}, {@code s3:} or {@code rest:}
 * @param password the repository's password
 * @param s3AccessKeyId for S3, the ID of the access key
 * @param s3SecretAccessKey for S3, the secret key
 * @param s3Region for S3, the region
 * @param sshPrivateKey for SFTP, a private key without a passphrase; at most 64 KiB
 * @param sshKnownHosts for SFTP, the server's host keys; at most 64 KiB
 * @param restUsername for a REST server, the user
 * @param restPassword that user's password
 * @param caCertificate for S3 or a REST server, its CA certificate in PEM if the nodes do not trust it; at most 64 KiB
 */
public record RepositoryAccess(
        String location,
        String password,
        @OmitEmpty String s3AccessKeyId,
        @OmitEmpty String s3SecretAccessKey,
        @OmitEmpty String s3Region,
        @JsonName("SSHPrivateKey") @OmitEmpty String sshPrivateKey,
        @JsonName("SSHKnownHosts") @OmitEmpty String sshKnownHosts,
        @OmitEmpty String restUsername,
        @OmitEmpty String restPassword,
        @JsonName("CACert") @OmitEmpty String caCertificate) {
    /** Omits the credentials. */
    @Override
    public String toString() {
        return location;
    }
}
