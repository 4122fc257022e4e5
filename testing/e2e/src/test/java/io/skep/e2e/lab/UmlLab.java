package io.skep.e2e.lab;

import io.skep.network.kernel.NetworkNamespace;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** User-Mode Linux guests, for DRBD, which needs a kernel for each node. {@code testing/lib/uml/guests} runs them. */
public final class UmlLab implements AutoCloseable {
    public static final Path HOME = Path.of(System.getProperty("skep.home"));
    public static final Path CACHE = Path.of("/var/cache/skep-tests");

    private static final Duration COMMAND_TIMEOUT = Duration.ofMinutes(4);
    private static final int CONNECT_TIMEOUT_MILLIS = 2000;

    private final String prefix;
    private final List<Integer> numbers;
    private final Path state;
    private final Map<String, String> environment;
    private final LabLogs.Source diagnostics;

    /**
     * What distinguishes a guest.
     *
     * @param fileSystem of {@code /var/lib}: ext4, xfs or btrfs
     * @param tools the Debian release of its e2fsprogs and drbd-utils, or "host"
     * @param hasDrbd whether its kernel has the module
     */
    public record Guest(String fileSystem, int sectorBytes, String tools, boolean hasDrbd) {
        public static final Guest PLAIN = new Guest("ext4", 512, "host", true);

        private String description() {
            return fileSystem + " " + sectorBytes + " " + tools + (hasDrbd ? " drbd" : " no-drbd");
        }
    }

    /** Boots equal guests. */
    public UmlLab(String prefix, int guests, boolean forSkep, Path... shared) {
        this(prefix, Collections.nCopies(guests, Guest.PLAIN), forSkep, shared);
    }

    /**
     * Boots the guests, which can read the source tree and the JDK.
     *
     * @param forSkep whether they need the memory and the kernel modules for {@code skepd}
     * @param shared further directories that they can read
     */
    public UmlLab(String prefix, List<Guest> guests, boolean forSkep, Path... shared) {
        Path kit = CACHE.resolve(forSkep ? "uml-kit" : "uml-kernel");
        this.prefix = prefix;
        this.numbers = IntStream.rangeClosed(1, guests.size()).boxed().toList();
        this.state = Path.of("/var/tmp/skep-e2e-" + prefix);
        this.environment = new HashMap<>(Map.of(
                "UML_STATE", state.toString(),
                "UML_PREFIX", prefix,
                "UML_KIT", kit.toString(),
                "UML_MEMORY", forSkep ? "1280" : "384",
                "UML_SHARE",
                        Stream.concat(Stream.of(HOME, Path.of(System.getProperty("java.home"))), Stream.of(shared))
                                .map(Path::toString)
                                .distinct()
                                .collect(Collectors.joining(":"))));
        for (int guest = 1; guest <= guests.size(); guest++) {
            environment.put("UML_GUEST_" + guest, guests.get(guest - 1).description());
        }
        Shell.run(
                        Duration.ofMinutes(30),
                        Map.of(),
                        List.of(HOME + "/testing/lib/uml/make-kit", kit.toString(), forSkep ? "--netfilter" : ""))
                .expect();
        run("down").expect();
        this.diagnostics = LabLogs.register(this::logs);
        try {
            control("up", guests.size());
        } catch (AssertionError e) {
            close();
            throw e;
        }
    }

    public List<Integer> guests() {
        return numbers;
    }

    public String name(int guest) {
        return prefix + guest;
    }

    public String address(int guest) {
        return "10.87.0." + guest;
    }

    /** Returns the directory that {@link #close} deletes. */
    public Path state() {
        return state;
    }

    public String dockerHost(int guest) {
        return "unix://" + state + "/guest" + guest + "/api.sock";
    }

    /** Returns the messages of a guest's kernel and daemon, from all its boots. */
    public String console(int guest) {
        try {
            return Files.readString(state.resolve("guest" + guest + "/console"), StandardCharsets.ISO_8859_1);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Returns the end of each guest's console. */
    public String logs() {
        return LabLogs.tails(state, "*/console");
    }

    /** Runs a command of the lab's script, such as {@code poweroff}. */
    public void control(String command, int guest) {
        run(command, String.valueOf(guest)).expect();
    }

    /** Runs lines of bash as root in a guest, up to the first that fails. */
    public Shell.Result shell(int guest, String lines) {
        return run("exec", String.valueOf(guest), "bash", "-ec", lines);
    }

    /** Starts a shell command in a guest, whose standard input and output are those of the process. */
    public Process start(int guest, String command) throws IOException {
        ProcessBuilder builder = new ProcessBuilder(command("exec", String.valueOf(guest), "bash", "-ec", command));
        builder.environment().putAll(environment);
        return builder.redirectErrorStream(true).start();
    }

    /** Connects to a guest from the bridge. */
    public Socket connect(int guest, int port) throws IOException {
        SocketChannel channel =
                NetworkNamespace.at(Path.of("/run/netns", prefix + "-switch")).run(SocketChannel::open);
        try {
            channel.socket().connect(new InetSocketAddress(address(guest), port), CONNECT_TIMEOUT_MILLIS);
            return channel.socket();
        } catch (IOException e) {
            channel.close();
            throw e;
        }
    }

    private Shell.Result run(String... arguments) {
        return Shell.run(COMMAND_TIMEOUT, environment, command(arguments));
    }

    private static List<String> command(String... arguments) {
        return Stream.concat(Stream.of(HOME + "/testing/lib/uml/guests"), Stream.of(arguments))
                .toList();
    }

    @Override
    public void close() {
        diagnostics.keep(logs());
        run("down").expect();
    }
}
