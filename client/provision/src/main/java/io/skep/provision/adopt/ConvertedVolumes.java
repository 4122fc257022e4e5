package io.skep.provision.adopt;

import io.skep.apitypes.finding.AdoptionFindings;
import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.volume.VolumeRoutes;
import io.skep.common.adopt.MovedVolume;
import io.skep.common.json.JsonView;
import io.skep.common.volume.MountLabels;
import io.skep.http.ApiClient;
import io.skep.http.ApiRequest;
import io.skep.http.DockerSnapshot;
import io.skep.provision.host.SkepHost;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/**
 * Gives the data of a project's anonymous volumes the names that its stack mounts, and back. Each step can be repeated.
 *
 * <p>The cluster's rename needs the containers to be removed first. So only the data directory is renamed, which is
 * atomic, and never replaces a directory that has files.
 */
final class ConvertedVolumes {
    private static final Duration SCRIPT_TIMEOUT = Duration.ofMinutes(10);

    /** Unlike mv, it never copies. */
    private static final String MOVE = """
            move() {
              perl -e 'rename $ARGV[0], $ARGV[1] or die "failed to rename $ARGV[0] to $ARGV[1]: $!\\n"' "$1" "$2"
              sync "${1%/*}" "${2%/*}"
            }
            """;

    private static final String TAKE = MOVE + """
            [ ! -d "$OLD" ] || move "$OLD" "$NEW"
            """;

    private static final String GIVE_BACK = MOVE + """
            if [ -d "$NEW" ] && { [ ! -d "$OLD" ] || [ -n "$(ls -A "$NEW")" ]; }; then move "$NEW" "$OLD"; fi
            mkdir -p "$NEW"
            """;

    private static final String FIRST_ENTRY = """
            [ ! -e "$OLD" ] || find "$OLD/" -mindepth 1 -print -quit
            """;

    private static final String RELOCATED = """
            for path in "$OLD" "${OLD%/*}"; do
              if [ -L "$path" ] || [ ! -d "$path" ] || mountpoint -q "$path"; then echo yes; fi
            done
            """;

    private final SkepHost host;
    private final DockerSnapshot docker;
    private final List<MovedVolume> moves;

    ConvertedVolumes(SkepHost host, DockerSnapshot docker, ConvertedStacks stacks) {
        this.host = host;
        this.docker = docker;
        this.moves = stacks.renamedVolumes();
    }

    List<Finding> plan() throws IOException {
        List<Finding> findings = new ArrayList<>();
        for (MovedVolume move : moves) {
            String old = oldDirectory(move);
            boolean bound = docker.containers().stream()
                    .flatMap(container -> container.list("Mounts").stream())
                    .anyMatch(mount ->
                            mount.text("Type").equals("bind") && MountLabels.isWithin(mount.text("Source"), old));
            findings.add(
                    bound
                                    || !host.shell()
                                            .run(RELOCATED, Map.of("OLD", old), SCRIPT_TIMEOUT)
                                            .isEmpty()
                            ? AdoptionFindings.blocker(
                                    FindingCode.ADOPTION_VOLUME_UNSUPPORTED,
                                    "the anonymous volume in " + old
                                            + " cannot be renamed, because it is missing, linked"
                                            + " or mounted; declare it in the files as the external volume "
                                            + move.source())
                            : AdoptionFindings.note(
                                    FindingCode.ADOPTION_VOLUME_CARRIED_OVER,
                                    "an anonymous volume is renamed to " + move.target() + ", without a copy"));
        }
        return findings;
    }

    private String oldDirectory(MovedVolume move) {
        return docker.volume(move.source()).text("Mountpoint");
    }

    /** The project's containers must be stopped. */
    void take() throws IOException {
        for (MovedVolume move : moves) {
            JsonView volume = find(move.target());
            run(
                    TAKE,
                    move,
                    volume.has()
                            ? volume
                            : host.api()
                                    .post("/volumes/create", Map.of("Name", move.target(), "Labels", move.labels())));
        }
    }

    /** The stack's containers must be gone. */
    void giveBack() throws IOException {
        for (MovedVolume move : moves) {
            JsonView volume = find(move.target());
            if (volume.has()) {
                run(GIVE_BACK, move, volume);
            }
        }
    }

    /** Removes the volumes that {@link #take} has emptied. After an interruption, one may still have its data. */
    void removeOldNames() throws IOException {
        for (MovedVolume move : moves) {
            if (host.shell()
                    .run(FIRST_ENTRY, Map.of("OLD", oldDirectory(move)), SCRIPT_TIMEOUT)
                    .isEmpty()) {
                host.api().deleteIfExists("/volumes/" + move.source());
            }
        }
    }

    /** Removes the volumes that {@link #giveBack} has emptied, with their records in the cluster. */
    void removeNewNames(ApiClient manager) throws IOException {
        for (MovedVolume move : moves) {
            var _ = manager.find(VolumeRoutes.REMOVE.at(move.target()));
        }
    }

    private JsonView find(String volume) throws IOException {
        return host.api().find("/volumes/" + ApiRequest.encode(volume));
    }

    private void run(String script, MovedVolume move, JsonView target) throws IOException {
        var _ = host.shell()
                .run(script, Map.of("OLD", oldDirectory(move), "NEW", target.text("Mountpoint")), SCRIPT_TIMEOUT);
    }
}
