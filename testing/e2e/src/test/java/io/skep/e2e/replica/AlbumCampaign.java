package io.skep.e2e.replica;

import io.skep.e2e.lab.Shell;
import io.skep.e2e.lab.UmlLab;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.stream.LongStream;
import java.util.stream.Stream;

/**
 * Deploys a photo album on unequal guests for each round, and tests Skep's prediction with an {@link AlbumPowerCut}.
 * {@code bin/trial replica-faults --apps} runs it.
 */
final class AlbumCampaign implements GuestCampaign.Player<AlbumRound> {
    static final List<UmlLab.Guest> HARDWARE = List.of(
            new UmlLab.Guest("ext4", 512, "trixie", true),
            new UmlLab.Guest("xfs", 4096, "bullseye", true),
            new UmlLab.Guest("btrfs", 512, "host", false));
    static final Duration SETTLED = Duration.ofMinutes(4);

    /** The last number of the floating address. */
    static final int FLOATING_HOST = 100;

    private static final Path IMAGE = UmlLab.CACHE.resolve("album-programs.tar");

    private final ReplicaCluster cluster;

    private AlbumCampaign(ReplicaCluster cluster) {
        this.cluster = cluster;
    }

    /** Usage: {@code AlbumCampaign SECONDS SEED DIRECTORY [ROUND...]}. Exits with 1 after a violation. */
    public static void main(String[] arguments) throws IOException, InterruptedException {
        Iterator<AlbumRound> rounds = arguments.length > 3
                ? Stream.of(arguments).skip(3).map(AlbumRound::parse).toList().iterator()
                : LongStream.iterate(Long.parseLong(arguments[1]), seed -> seed + 1)
                        .mapToObj(seed -> AlbumRound.parse(String.valueOf(seed)))
                        .iterator();
        Shell.run(Duration.ofMinutes(30), Map.of(), List.of(AlbumStack.PROJECT + "/prepare", IMAGE.toString()))
                .expect();
        boolean passed = new GuestCampaign<>(() -> boot("af" + arguments[1]), AlbumCampaign::setUp)
                .run(rounds, Duration.ofSeconds(Long.parseLong(arguments[0])), Path.of(arguments[2]));
        System.exit(passed ? 0 : 1);
    }

    private static ReplicaCluster boot(String prefix) {
        UmlLab lab = new UmlLab(prefix, HARDWARE, true);
        for (int guest : ReplicaCluster.GUESTS) {
            lab.shell(
                            guest,
                            "mkdir -p /etc/skep /var/lib/copies; echo '{\"lan-domain\": \"home\"}' >/etc/skep/daemon.json")
                    .expect();
        }
        return new ReplicaCluster(lab);
    }

    private static AlbumCampaign setUp(ReplicaCluster cluster) {
        for (int guest : ReplicaCluster.GUESTS) {
            cluster.docker(guest, "load -i " + IMAGE).expect();
        }
        cluster.skep(1, "proxy up").expect();
        cluster.skep(1, "address set " + cluster.lab.address(FLOATING_HOST)).expect();
        return new AlbumCampaign(cluster);
    }

    @Override
    public void play(AlbumRound round) throws IOException, InterruptedException {
        AlbumStack stack = new AlbumStack(cluster, round);
        try {
            stack.deploy();
            Path root = Files.writeString(
                    cluster.lab.state().resolve("ca.pem"),
                    stack.skep("proxy ca").expect());
            try (AlbumClient client = new AlbumClient(cluster.lab, root)) {
                new AlbumPowerCut(cluster, round, stack, client).run();
            }
            stack.remove();
        } catch (AssertionError e) {
            throw new AssertionError(e.getMessage() + "\n" + stack.describe(), e);
        }
    }
}
