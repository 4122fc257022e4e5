package io.skep.cli.doctor;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.FindingCode;
import io.skep.linux.UserNamespace;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * Checks what differs in a virtual machine or a system container, and on the ZFS that their hosts often have.
 *
 * @param root {@code /}, except in tests
 */
record GuestFindings(Path root) {
    List<Finding> all(Path dataRoot) {
        List<Finding> findings = new ArrayList<>();
        container().ifPresent(findings::add);
        processor().ifPresent(findings::add);
        zfs(fileSystemType(dataRoot)).ifPresent(findings::add);
        return findings;
    }

    /** Returns whether the kernel is another host's. systemd counts WSL as a container, although it has its own. */
    boolean isContainer() {
        String manager = read("run/systemd/container");
        return !manager.isEmpty() && !manager.equals("wsl");
    }

    Optional<Finding> container() {
        if (UserNamespace.isActive(root)) {
            return Optional.of(DoctorFindings.warn(
                    FindingCode.HOST_UNPRIVILEGED_CONTAINER,
                    "container",
                    "this host is an unprivileged container, so it needs nesting, and cannot hold shipped files, NFS volumes or replicas",
                    "prefer a virtual machine; see the manual's page on virtual machines"));
        }
        return isContainer()
                ? Optional.of(DoctorFindings.ok(
                        "container",
                        "this host is a privileged container; it needs nesting, and its host's kernel modules"))
                : Optional.empty();
    }

    /** QEMU's default CPU models hide the AES instructions of the real CPU. */
    Optional<Finding> processor() {
        return read("proc/cpuinfo")
                .lines()
                .filter(line -> line.startsWith("flags"))
                .findFirst()
                .map(line -> List.of(line.split(" ", -1)))
                .filter(flags -> flags.contains("hypervisor") && !flags.contains("aes"))
                .map(_ -> DoctorFindings.warn(
                        FindingCode.HOST_AES_MISSING,
                        "cpu",
                        "the virtual CPU has no AES instructions, which slows TLS, backups and encrypted networks",
                        "set the virtual machine's CPU type to host"));
    }

    /** Older versions lack RENAME_WHITEOUT, so an overlay may mount and then fail to rename an image's files. */
    Optional<Finding> zfs(String dataRootType) {
        String version = read("sys/module/zfs/version");
        return dataRootType.equals("zfs") && version.matches("(0|2\\.[01])\\..*")
                ? Optional.of(DoctorFindings.fail(
                        FindingCode.HOST_ZFS_TOO_OLD,
                        "zfs",
                        "data-root is on OpenZFS " + version + ", which does not support overlay mounts",
                        "upgrade to OpenZFS 2.2 or newer, or put data-root on a zvol with ext4"))
                : Optional.empty();
    }

    private static String fileSystemType(Path directory) {
        for (Path path = directory.toAbsolutePath(); path != null; path = path.getParent()) {
            try {
                return Files.getFileStore(path).type();
            } catch (IOException _) {
                // The daemon has not created it yet.
            }
        }
        return "";
    }

    private String read(String file) {
        return KernelFeatures.readOrEmpty(root.resolve(file)).strip();
    }
}
