package io.skep.e2e.proxy;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import io.skep.linux.SearchPath;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/** A cluster with the LAN domain {@code home} and the proxy enabled, and this machine as its HTTPS client. */
public final class ProxyLab {
    static final Path DATA = Path.of(System.getProperty("skep.home"), "testing/e2e/src/test/data/proxy");

    private final Lab lab;
    private final LabSwarm swarm;

    /** Starts managers on the hosts from 1, with more flags for skepd, and runs {@code skep proxy up}. */
    public ProxyLab(Lab lab, int managers, String... flags) {
        this.lab = lab;
        this.swarm = new LabSwarm(lab);
        swarm.init(start(1, flags));
        for (int i = 2; i <= managers; i++) {
            swarm.join(start(i, flags), "manager");
        }
        manager().skep("proxy", "up", "--lan-domain=home").expect();
    }

    /** Runs {@code skep proxy up} in a cluster whose manager is host 1. */
    public ProxyLab(LabSwarm swarm) {
        this.lab = swarm.lab();
        this.swarm = swarm;
        manager().skep("proxy", "up", "--lan-domain=home").expect();
    }

    /** Starts Skep on a new host, without joining the cluster. */
    public LabHost start(int number, String... flags) {
        LabHost host = lab.add(number);
        host.startWithContainers(
                Stream.concat(Stream.of("--lan-domain=home"), Stream.of(flags)).toArray(String[]::new));
        host.load(lab.image());
        return host;
    }

    public Lab lab() {
        return lab;
    }

    public LabSwarm swarm() {
        return swarm;
    }

    public LabHost manager() {
        return lab.host(1);
    }

    /**
     * Creates a service that responds with {@code app: SERVICE} and the request's headers. It runs this machine's
     * Node.js, which is too large to load as an image.
     *
     * @param names the value of the host label
     */
    public void createApp(String service, String names, String... flags) {
        createScript(List.of("/app/app.mjs"), service, names, flags);
    }

    /** Like {@link #createApp}, with another script under {@code /app} and its arguments. */
    public void createScript(List<String> script, String service, String names, String... flags) {
        List<String> command = new ArrayList<>(List.of(
                "service",
                "create",
                "--detach",
                "--no-resolve-image",
                "--name=" + service,
                "--env=APP=" + service,
                "--label=io.skep.proxy.host=" + names,
                "--label=io.skep.proxy.port=3000"));
        String node = SearchPath.find("node").orElseThrow(() -> new AssertionError("node is not installed"));
        Stream.of("/usr", "/lib", "/lib64")
                .filter(path -> Files.exists(Path.of(path)))
                .forEach(path -> command.add("--mount=type=bind,readonly,src=" + path + ",dst=" + path));
        command.add("--mount=type=bind,readonly,src=" + node + ",dst=/node");
        command.add("--mount=type=bind,readonly,src=" + DATA + ",dst=/app");
        command.addAll(List.of(flags));
        command.addAll(List.of("bb:1", "/node"));
        command.addAll(script);
        manager().docker(command.toArray(String[]::new)).expect();
    }

    /** Like {@link #createApp}, with a health check, so that a task gets requests only once it listens. */
    void createCheckedApp(String service, String names, String... flags) {
        Stream<String> check = Stream.of(
                "--health-cmd=/bin/busybox wget -qO- 127.0.0.1:3000",
                "--health-interval=2s",
                "--health-retries=60",
                "--update-monitor=1s");
        createApp(service, names, Stream.concat(check, Stream.of(flags)).toArray(String[]::new));
    }

    /** Updates a service that has had no update yet, and waits until all its tasks are replaced. */
    void rollOut(String service, String... flags) {
        Stream<String> command = Stream.of("service", "update", "--detach", "--no-resolve-image", service);
        manager()
                .docker(Stream.concat(command, Stream.of(flags)).toArray(String[]::new))
                .expect();
        Await.untilPrints(
                () -> manager().docker("service", "inspect", "-f{{.UpdateStatus.State}}", service), "completed");
    }

    /** Returns the ids of a host's HAProxy processes, one per line. */
    static String haproxyPids(LabHost host) {
        return host.exec("pgrep", "-f", "^[^ ]*haproxy -D").out().strip();
    }

    /** Returns a file with the root of the private CA. */
    public Path rootCertificate() {
        Path file = lab.state().resolve("proxy-ca.pem");
        if (!Files.exists(file)) {
            try {
                Files.writeString(file, manager().skep("proxy", "ca").expect());
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }
        return file;
    }

    /** Requests a URL at an address. It trusts the private CA, unless the options have {@code --cacert}. */
    public Shell.Result curl(String address, String url, String... options) {
        return Shell.run(curlCommand(address, url, options));
    }

    String[] curlCommand(String address, String url, String... options) {
        List<String> command = new ArrayList<>(List.of(
                "curl", "-sS", "--noproxy", "*", "--max-time", "30", "--connect-to", "::" + address + ":", url));
        if (url.startsWith("https:") && !List.of(options).contains("--cacert")) {
            command.addAll(List.of("--cacert", rootCertificate().toString()));
        }
        command.addAll(List.of(options));
        return command.toArray(String[]::new);
    }

    /** Waits until the response to {@link #curl} contains a text, and returns it. */
    public String awaitResponse(String address, String url, String expected, String... options) {
        return Await.untilPrints(() -> curl(address, url, options), expected);
    }
}
