package io.skep.engine.replica;

import io.skep.engine.replica.FileSystemJobs.Job;
import io.skep.engine.replica.FileSystemJobs.Result;
import io.skep.linux.KernelFile;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Finds the files in which two replicas differ. DRBD names the blocks only in the kernel's log. Not thread-safe. */
public final class DifferingFiles {
    private static final int BLOCKS_MAX = 256;
    private static final int NAMES_MAX = 5;
    private static final int NAME_LENGTH_MAX = 200;
    private static final String READ_LOG =
            "dmesg | grep \"$0[: ].*Out of sync\" | grep -o 'start=.*size=[0-9]*' | tail -n 50";
    private static final Pattern SECTORS = Pattern.compile("start=([0-9]+), size=([0-9]+)");
    private static final Pattern ROW = Pattern.compile("(?m)^[0-9]+\t(.*)$");

    private final String device;
    private final Path image;
    private final FileSystemJobs jobs;
    private long savedBytes;
    private long searchedBytes;
    private Set<String> blocks = Set.of();
    private List<String> inodes = List.of();
    private List<String> names = List.of();
    private boolean outsideFiles;

    DifferingFiles(String device, Path image, FileSystemJobs jobs) {
        this.device = device;
        this.image = image;
        this.jobs = jobs;
    }

    /** Returns some of their paths in the volume. */
    public List<String> names() {
        return names;
    }

    /** Returns whether every differing block is known to be free or metadata, so that e2fsck can judge the replica. */
    public boolean isOutsideFiles() {
        return outsideFiles;
    }

    void forget() {
        searchedBytes = -1;
        outsideFiles = false;
    }

    /** Returns false while the search continues in the background. */
    boolean find(long differingBytes) throws IOException {
        if (differingBytes != searchedBytes && blocks.isEmpty() && inodes.isEmpty()) {
            searchedBytes = differingBytes;
            names = List.of();
            outsideFiles = false;
            blocks = differingBytes == 0 ? Set.of() : lastLogged(Math.min(differingBytes / 4096, BLOCKS_MAX));
        }
        List<String> owners = blocks.isEmpty() ? null : ask(Job.FIND_INODES, "icheck " + String.join(" ", blocks));
        if (owners != null) {
            // The inodes below 12 are the file system's own.
            inodes = owners.stream()
                    .filter(owner -> KernelFile.numberAt(owner, 0) >= 12)
                    .distinct()
                    .limit(NAMES_MAX)
                    .toList();
            outsideFiles = inodes.isEmpty() && owners.size() * 4096L == searchedBytes;
            blocks = Set.of();
        }
        List<String> paths = inodes.isEmpty() ? null : ask(Job.FIND_NAMES, "ncheck " + String.join(" ", inodes));
        if (paths != null) {
            names = paths.stream()
                    .map(path -> path.replaceFirst("^/+(_data/)?", "").replaceAll("\\p{Cntrl}", "?"))
                    .map(path -> path.substring(0, Math.min(path.length(), NAME_LENGTH_MAX)))
                    .limit(NAMES_MAX)
                    .toList();
            inodes = List.of();
        }
        return differingBytes == searchedBytes && blocks.isEmpty() && inodes.isEmpty();
    }

    /** Keeps this node's version of the blocks, because any later sync replaces the standby's, right or wrong. */
    public void saveBlocks(DrbdStatus status) throws IOException {
        if (status.isComparing() || status.differingBytes() == savedBytes) {
            return;
        }
        savedBytes = status.differingBytes();
        try (RandomAccessFile file = new RandomAccessFile(image.toFile(), "r")) {
            byte[] content = new byte[4096];
            for (String block : lastLogged(Math.min(savedBytes / 4096, BLOCKS_MAX))) {
                file.seek(Long.parseLong(block) * content.length);
                file.readFully(content);
                Path directory = Files.createDirectories(image.resolveSibling("differing"));
                Files.write(directory.resolve(block + "." + Integer.toHexString(Arrays.hashCode(content))), content);
            }
        }
    }

    private Set<String> lastLogged(long count) throws IOException {
        Set<String> found = new LinkedHashSet<>();
        String log = Programs.run("sh", "-c", READ_LOG, device.replace("/dev/", ""));
        for (MatchResult line : SECTORS.matcher(log).results().toList().reversed()) {
            for (long i = 0; i < Long.parseLong(line.group(2)) / 8 && found.size() < count; i++) {
                found.add(Long.toString(Long.parseLong(line.group(1)) / 8 + i));
            }
        }
        return found;
    }

    /** Returns the second column of debugfs's answer, or null until there is one. */
    private @Nullable List<String> ask(Job job, String request) throws IOException {
        Result result = jobs.poll(job, Duration.ZERO, "exec debugfs -c -R \"$2\" \"$1\"", device, request);
        return result == null
                ? null
                : ROW.matcher(result.output())
                        .results()
                        .map(row -> row.group(1))
                        .toList();
    }
}
