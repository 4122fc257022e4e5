package io.skep.provision.apply;

import io.skep.common.text.ShellWords;
import io.skep.provision.inventory.Inventory;
import io.skep.provision.plan.HostPlan;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** The steps that restore a cluster on a prepared manager, from the best backup that this computer knows. */
final class RestoreInstructions {
    private RestoreInstructions() {}

    static String text(Inventory inventory, HostPlan manager, ClusterDirectory directory) throws IOException {
        return manager.host().name()
                + " is ready. Restore the cluster, and then apply again:\n  skep recover "
                + source(inventory, directory) + " --context " + inventory.name() + " --advertise-addr "
                + manager.address()
                + "\n  skep cluster apply\nAll changes since that backup are lost; --dry-run previews the restore."
                + (inventory.backup() != null
                        ? ""
                        : "\nA repository from skep backup configure needs --repository, its password and the same credentials.");
    }

    private static String source(Inventory inventory, ClusterDirectory directory) throws IOException {
        Inventory.BackupTarget backup = inventory.backup();
        if (backup != null) {
            Path password = directory.path().resolve(ClusterDirectory.REPOSITORY_PASSWORD);
            return "--repository " + ShellWords.quote(backup.repository()) + " --password-file "
                    + (Files.exists(password) ? quote(password) : "FILE")
                    + fileOption("--ssh-key", backup, "ssh-key-file")
                    + fileOption("--ssh-known-hosts", backup, "known-hosts-file");
        }
        String repository = directory.repository();
        if (!repository.isEmpty()) {
            return "--repository " + ShellWords.quote(repository);
        }
        Path file = directory.latestBackup();
        return file == null
                ? "--backup-file BACKUP-FILE --identity KEY-FILE"
                : "--backup-file " + quote(file) + " --identity "
                        + quote(directory.path().resolve(ClusterDirectory.BACKUP_KEY));
    }

    private static String fileOption(String option, Inventory.BackupTarget backup, String key) {
        Path file = backup.sftp() == null ? null : backup.sftp().fileOf(key);
        return file == null ? "" : " " + option + " " + quote(file);
    }

    private static String quote(Path file) {
        return ShellWords.quote(file.toString());
    }
}
