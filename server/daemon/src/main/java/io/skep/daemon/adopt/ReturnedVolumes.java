package io.skep.daemon.adopt;

import static io.skep.apitypes.finding.AdoptionFindings.note;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.FindingCode;
import io.skep.common.adopt.MovedVolume;
import io.skep.common.json.JsonView;
import io.skep.http.ApiClient;
import io.skep.http.ApiRequest;
import io.skep.http.ApiStatusException;
import io.skep.linux.AtomicFiles;
import io.skep.linux.DiskSync;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.stream.Stream;

/** Hands the volumes of a stopped Skep to a running Docker, none of whose containers uses them. */
final class ReturnedVolumes {
    private final ApiClient docker;
    private final Path skepDirectory;
    private final String suffix;
    private final Consumer<Finding> report;

    /** @param suffix for the names under which Docker's own data is kept */
    ReturnedVolumes(ApiClient docker, Path skepDirectory, String suffix, Consumer<Finding> report) {
        this.docker = docker;
        this.skepDirectory = skepDirectory;
        this.suffix = suffix;
        this.report = report;
    }

    /** Returns whether the data of one of Skep's volumes moves into Docker's directory. */
    static boolean moves(JsonView volume) throws IOException {
        return DockerDataCopy.isLocal(volume) && options(volume).isEmpty();
    }

    private static Map<String, String> options(JsonView volume) throws IOException {
        Path data = Path.of(volume.text("Mountpoint"));
        boolean elsewhere = DockerDataCopy.isLocal(volume)
                && volume.texts("Options").isEmpty()
                && (volume.text("Scope").equals("global") || AdoptedVolume.isRelocated(data));
        return elsewhere ? AdoptedVolume.bindOptions(data.toRealPath()) : volume.texts("Options");
    }

    /** Returns whether one of Skep's volumes only mounts a data directory of Docker's. */
    static boolean isInPlace(JsonView volume, Path dockerData) throws IOException {
        return Files.exists(dockerData)
                && volume.text("Options", "device")
                        .equals(dockerData.toRealPath().toString());
    }

    /** Removes Docker's records of the volumes that an adoption has taken, on which no container could start. */
    void removeEmptied() throws IOException {
        for (JsonView volume : docker.get("/volumes").list("Volumes")) {
            Path data = Path.of(volume.text("Mountpoint"));
            if (DockerDataCopy.isLocal(volume)) {
                if (Files.isSymbolicLink(data) && Files.readSymbolicLink(data).startsWith(skepDirectory)) {
                    AtomicFiles.delete(data);
                }
                if (Files.notExists(data, LinkOption.NOFOLLOW_LINKS)) {
                    removeIfEmpty(volume);
                }
            }
        }
    }

    /** Creates a volume in Docker, and returns the move of its data if that is pending. */
    Optional<DataMove> create(JsonView volume, MovedVolume handover) throws IOException {
        JsonView existing = docker.find("/volumes/" + ApiRequest.encode(handover.target()));
        Path source = Path.of(volume.text("Mountpoint"));
        if (DockerDataCopy.isLocal(existing)) {
            DataMove move = new DataMove(source, Path.of(existing.text("Mountpoint")));
            if (moves(volume)) {
                move.settle();
            }
            if (moves(volume) ? !move.isPending() : isInPlace(volume, move.target())) {
                return Optional.empty();
            }
            setAside(existing);
            removeIfEmpty(existing);
        }
        Map<String, String> options = options(volume);
        JsonView created = docker.post(
                "/volumes/create",
                Map.of(
                        "Name", handover.target(),
                        "Driver", volume.text("Driver"),
                        "DriverOpts", options,
                        "Labels", handover.labels()));
        if (DockerDataCopy.isLocal(volume) && !created.texts("Options").equals(options)) {
            throw new IOException(
                    "Docker has a volume " + handover.target()
                            + " with other driver options; save any files that it has, remove it with the docker CLI, and run the command again");
        }
        return moves(volume)
                ? Optional.of(new DataMove(source, Path.of(created.text("Mountpoint"))))
                : Optional.empty();
    }

    private void setAside(JsonView volume) throws IOException {
        Path data = Path.of(volume.text("Mountpoint"));
        String text = "Docker's old data of volume " + volume.text("Name") + " is kept in ";
        if (Files.isSymbolicLink(data)) {
            report.accept(note(FindingCode.LEAVE_DIFFERS, text + Files.readSymbolicLink(data)));
            AtomicFiles.delete(data);
        } else if (!volume.has("Options", "device") && DataMove.hasEntries(data)) {
            String name = volume.text("Name") + "-" + suffix;
            Path kept =
                    Path.of(docker.post("/volumes/create", Map.of("Name", name)).text("Mountpoint"));
            DiskSync.directory(DataMove.parent(DataMove.parent(kept)));
            DataMove.rename(data, kept);
            report.accept(note(FindingCode.LEAVE_DIFFERS, text + "the volume " + name));
        }
    }

    /** Docker would delete everything in the volume's directory, such as the owner's copy beside the data. */
    private void removeIfEmpty(JsonView volume) throws IOException {
        Path data = Path.of(volume.text("Mountpoint"));
        try (Stream<Path> entries = Files.list(DataMove.parent(data))) {
            if (!DataMove.hasEntries(data)
                    && entries.allMatch(entry -> entry.equals(data) || entry.endsWith("opts.json"))) {
                docker.deleteIfExists("/volumes/" + ApiRequest.encode(volume.text("Name")));
            }
        } catch (ApiStatusException e) {
            // With 409, a container that stays refers to it.
            if (e.status() != 409) {
                throw e;
            }
        }
    }
}
