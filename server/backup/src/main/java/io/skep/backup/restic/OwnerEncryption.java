package io.skep.backup.restic;

import io.skep.backup.file.age.AgeFile;
import io.skep.backup.file.age.AgePassphrase;
import io.skep.wire.BackupSettings;
import java.io.IOException;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The second encryption of what the nodes' key to the repository must not open. */
public final class OwnerEncryption {
    private OwnerEncryption() {}

    /** The work factor is that of restic's own key file, 32 MiB, unless the daemon has the smallest heap. */
    public static byte[] encrypt(byte[] content, BackupSettings settings) throws IOException {
        int workFactor = Runtime.getRuntime().maxMemory() > 100 << 20 ? 15 : 14;
        return AgeFile.encrypt(content, List.of(new AgePassphrase(settings.getPassword(), workFactor)));
    }

    /** Returns null if the file has another password. */
    public static byte @Nullable [] decrypt(byte[] file, BackupSettings settings) throws IOException {
        return new AgeFile(file)
                .decrypt(List.of(new AgePassphrase(settings.getPassword(), AgePassphrase.WORK_FACTOR_DEFAULT)));
    }
}
