package io.skep.e2e.replica;

import static io.skep.e2e.replica.GuestCampaign.log;

import io.skep.common.json.JsonView;
import io.skep.e2e.lab.Shell;
import io.skep.e2e.lab.UmlLab;
import io.skep.e2e.replica.AlbumRound.Loss;
import io.skep.e2e.replica.AlbumRound.Protection;
import io.skep.e2e.replica.AlbumRound.Request;
import io.skep.e2e.replica.AlbumRound.Tie;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.IntPredicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The owner's commands for the album of one round. */
final class AlbumStack {
    static final Path PROJECT = UmlLab.HOME.resolve("testing/e2e/src/test/data/album");

    final String name;

    private final ReplicaCluster cluster;
    private final UmlLab lab;
    private final AlbumRound round;
    private final String directory;
    private int manager = 1;

    AlbumStack(ReplicaCluster cluster, AlbumRound round) {
        this.cluster = cluster;
        this.lab = cluster.lab;
        this.round = round;
        this.name = "album" + round.seed();
        this.directory = "/var/lib/apps/" + name;
    }

    /** Sends later commands to another guest than this one. */
    void avoid(int guest) {
        manager = guest % ReplicaCluster.GUESTS.size() + 1;
    }

    Shell.Result skep(String arguments) {
        return cluster.skep(manager, arguments);
    }

    /** Returns what a command prints whatever its exit status, which also reports findings. */
    JsonView json(String arguments) {
        return parse(skep(arguments + " --format json"));
    }

    private static JsonView parse(Shell.Result result) {
        try {
            return JsonView.read(result.out().getBytes(StandardCharsets.UTF_8));
        } catch (IOException _) {
            return new JsonView(result.toString());
        }
    }

    /** Returns the volume or directory of one of {@link AlbumLoss#STORES}. */
    String data(String store) {
        return store.equals("uploads") ? directory + "/uploads" : name + "_" + store;
    }

    JsonView replication(String store) {
        // The whole JSON would take a walk through the files.
        return parse(
                cluster.skep(manager, List.of("volume", "inspect", "--format", "{{json .Replication}}", data(store))));
    }

    /**
     * Builds the image on the project's node, and runs {@code skep compose up} there, which uses the directory in
     * place.
     */
    void deploy() {
        int home = round.webGuest();
        // Unless they are kept from it, they start on the project's node.
        allowDatabases(guest ->
                guest == round.databaseGuest() || (round.databaseGuest() == home && round.tie() != Tie.CONSTRAINT));
        Shell.run(
                        AlbumCampaign.SETTLED,
                        Map.of("DOCKER_HOST", lab.dockerHost(home), "DOCKER_BUILDKIT", "0"),
                        List.of(
                                "docker",
                                "build",
                                "--build-arg",
                                "STACK=" + name,
                                "-t",
                                "localhost/" + name + ":1",
                                PROJECT + "/web"))
                .expect();
        lab.shell(home, """
                mkdir -p %1$s; cd %1$s; cp %2$s/compose.yaml .
                echo '%3$s' >compose.override.yaml
                mkdir -p /etc/devices; mknod /etc/devices/%6$s c 1 3; cp -a /etc/devices/. /dev; sync
                %5$s %4$s/bin/skep -H unix:///run/skep.sock compose up -d
                """.formatted(
                                directory, PROJECT, overrides("1"), UmlLab.HOME, cluster.variables(UmlLab.HOME), name))
                .expect();
        if (round.tie() != Tie.CONSTRAINT) {
            allowDatabases(_ -> true);
        }
    }

    private void allowDatabases(IntPredicate allowed) {
        for (int guest : ReplicaCluster.GUESTS) {
            cluster.docker(
                            manager,
                            "node update --label-add databases=" + (allowed.test(guest) ? "yes " : "no ")
                                    + lab.name(guest))
                    .expect();
        }
    }

    private String overrides(String version) {
        String services = "services: {web: {environment: {VERSION: \"%s\"}%s}}\n"
                .formatted(version, round.tie() == Tie.DEVICE ? ", devices: [/dev/" + name + "]" : "");
        return round.protection() != Protection.UNPROTECTED && round.request() == Request.COMPOSE_LINE
                ? services + "x-skep-protect: {" + settings("%s: %s", ", ") + "}"
                : services;
    }

    private String settings(String format, String separator) {
        Map<String, String> settings = new TreeMap<>(Map.of("every", "20s", "pause", "always"));
        if (round.protection() == Protection.PERIODIC) {
            settings.put("method", "periodic");
            settings.put("standby-dir", "/var/lib/copies");
        }
        if (round.loss() == Loss.ACCEPTED) {
            settings.put("accept-loss", "10m");
        }
        return settings.entrySet().stream()
                .map(setting -> format.formatted(setting.getKey(), setting.getValue()))
                .collect(Collectors.joining(separator));
    }

    void protect() {
        String options = (round.request() == Request.COMMAND ? settings("--%s %s", " ") : "")
                + (round.protection() == Protection.CONVERTED && !round.isTiedTo(round.webGuest())
                        ? " --method sync --convert " + data("uploads")
                        : "");
        if (round.protection() != Protection.UNPROTECTED && !options.isEmpty()) {
            Shell.Result result = skep("app protect -y " + name + " " + options);
            // With a part that cannot follow, it protects the rest and fails.
            log("  app protect:\n"
                    + (round.tie() == Tie.FREE ? result.expect() : result.out() + result.err())
                            .indent(13)
                            .stripTrailing());
        }
    }

    /** Deploys from the owner's laptop. */
    void beginSafeUpdate(String version) throws IOException {
        Path file = Files.writeString(lab.state().resolve("override.yaml"), overrides(version));
        skep("stack deploy --safe --detach --resolve-image never -c " + PROJECT + "/compose.yaml -c " + file + " "
                        + name)
                .expect();
    }

    void beginBackup() throws IOException {
        Path password = Files.writeString(lab.state().resolve("password"), "the password of the repository");
        skep("backup configure --repository /nas/backups --password-file " + password)
                .expect();
        // The power cut may fail it.
        Thread.startVirtualThread(() -> skep("backup run " + data("db")));
    }

    String describe() {
        return Stream.of("status --all", "stack ps " + name, "volume ls", "node preview-loss")
                .map(this::skep)
                .map(result -> result.out() + result.err())
                .collect(Collectors.joining("\n"));
    }

    void remove() {
        if (round.moment() == AlbumRound.Moment.BACKUP) {
            skep("backup configure --disable").expect();
        }
        skep("stack rm --volumes --yes " + name).expect();
        String record = json("volume inspect " + data("uploads")).text("Name");
        if (!record.isEmpty()) {
            skep("volume rm " + record).expect();
        }
    }
}
