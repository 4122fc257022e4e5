package io.skep.e2e.replica;

import io.skep.engine.replica.DrbdHost;
import io.skep.engine.replica.DrbdResource;
import io.skep.engine.replica.DrbdSeed;
import io.skep.engine.replica.DrbdStatus;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.stream.Collectors;

/** Runs in a guest of {@link DrbdPairTest}: calls a resource's methods, and answers each line of input with one. */
final class DrbdGuest {
    private static final long MEBIBYTE = 1 << 20;

    private DrbdGuest() {}

    /** Usage: {@code DrbdGuest OWN-ADDRESS PEER-ADDRESS}. */
    public static void main(String[] addresses) throws IOException {
        DrbdResource resource = new DrbdHost(Path.of("/var/lib/replicas"), Path.of("/run/replicas")).resource("v", 3);
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line = in.readLine(); line != null; line = in.readLine()) {
            try {
                System.out.println(answer(resource, line, addresses));
            } catch (IOException e) {
                System.out.println("error: " + e.getMessage());
            }
        }
    }

    private static String answer(DrbdResource resource, String command, String[] addresses) throws IOException {
        if (command.equals("seed")) {
            DrbdSeed seed = resource.seed();
            return seed == null
                    ? "later"
                    : "create " + seed.generation() + " " + seed.sizeBytes()
                            + seed.runs().stream().map(run -> " " + run).collect(Collectors.joining());
        } else if (command.startsWith("create ")) {
            List<String> words = List.of(command.split(" ", -1));
            resource.createSparse(new DrbdSeed(
                    Long.parseLong(words.get(1)),
                    Long.parseLong(words.get(2)),
                    words.stream().skip(3).map(Integer::valueOf).toList()));
        } else if (command.equals("compare")) {
            DrbdStatus status = resource.comparison().step(Instant.now()) ? resource.status() : null;
            return status == null
                    ? "later"
                    : status.differingBytes() + " "
                            + resource.comparison().files().names();
        } else {
            call(resource, command, addresses);
        }
        return describe(resource);
    }

    private static void call(DrbdResource resource, String command, String[] addresses) throws IOException {
        switch (command) {
            case "attach" -> resource.attach(32 * MEBIBYTE, true);
            case "create" -> resource.createSparse(DrbdSeed.empty(128L << 30));
            case "extend" -> resource.allocate(192L << 30);
            case "tend" -> resource.space().tend();
            case "compare now" -> resource.comparison().restart(true);
            case "demote" -> resource.demote();
            case "format" -> {
                resource.promote(true);
                resource.fileSystem().format("v");
            }
            case "connect", "connect as standby" ->
                resource.connect(addresses[0], addresses[1], "secret", command.endsWith("standby"), "peer");
            case "disconnect" -> resource.disconnect();
            case "permit", "forbid" -> resource.setMayWriteAlone(command.equals("permit"));
            case "resume" -> resource.resume();
            case "promote" -> resource.promote(false);
            case "mount" -> {
                var _ = resource.fileSystem().mount();
            }
            case "allocate" -> resource.allocate(48 * MEBIBYTE);
            case "grow" -> resource.growFileSystem();
            case "abort" -> resource.abortWrites();
            case "down" -> {
                resource.demote();
                resource.down();
            }
            case "status" -> {}
            default -> throw new IllegalArgumentException(command);
        }
    }

    private static String describe(DrbdResource resource) throws IOException {
        DrbdStatus status = resource.status();
        return status == null
                ? "down"
                : String.join(" ", status.connection(), status.role(), status.disk() + "/" + status.peerDisk())
                        + (status.suspended() ? " frozen" : "")
                        + (resource.fileSystem().isMounted() ? " mounted" : "")
                        + (resource.fileSystem().hasErrors() ? " errors" : "");
    }
}
