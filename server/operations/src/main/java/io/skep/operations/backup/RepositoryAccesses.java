package io.skep.operations.backup;

import io.skep.apitypes.ApiException;
import io.skep.apitypes.backup.RepositoryAccess;
import io.skep.backup.restic.ResticLocation;
import io.skep.wire.BackupRepository;
import java.util.stream.Stream;

/** Validates the access to a repository that a request gives. */
public final class RepositoryAccesses {

    private static final int CREDENTIAL_LENGTH_MAX = 64 << 10;

    private RepositoryAccesses() {}

    public static BackupRepository repository(RepositoryAccess in) {
        BackupRepository repository = BackupRepository.newBuilder()
                .setLocation(in.location())
                .setPassword(in.password())
                .setS3AccessKeyId(in.s3AccessKeyId())
                .setS3SecretAccessKey(in.s3SecretAccessKey())
                .setS3Region(in.s3Region())
                .setSshPrivateKey(in.sshPrivateKey())
                .setSshKnownHosts(in.sshKnownHosts())
                .setRestUsername(in.restUsername())
                .setRestPassword(in.restPassword())
                .setCaCertificate(in.caCertificate())
                .build();
        if (Stream.of(in.sshPrivateKey(), in.sshKnownHosts(), in.restUsername(), in.restPassword(), in.caCertificate())
                .anyMatch(text -> text.length() > CREDENTIAL_LENGTH_MAX)) {
            throw new ApiException(
                    400, "the SSH key, the known hosts and the other credentials are limited to 64 KiB each");
        }
        try {
            ResticLocation.validate(repository);
        } catch (IllegalArgumentException e) {
            throw new ApiException(400, String.valueOf(e.getMessage()));
        }
        return repository;
    }
}
