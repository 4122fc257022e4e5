package io.skep.provision.host;

import io.skep.common.json.JsonView;
import io.skep.provision.ssh.RootShell;
import io.skep.provision.ssh.SshProcess;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * A Linux host that runs Skep. An installation or upgrade is {@link #upload}, {@link #install}, and then either
 * {@link #commit} or {@link #rollBack}; until then the host reports it as interrupted.
 */
public final class SkepHost extends LinuxHost {
    private static final String DIAL = """
            socket=/run/docker.sock
            [ ! -e /etc/systemd/system/skepd.socket.d/beside-docker.conf ] || socket=/run/skep.sock
            exec perl "$(skep_home)/packaging/docker" --host "unix://$socket" system dial-stdio
            """;

    public SkepHost(RootShell shell, InstantSource clock) {
        super(shell, clock, LinuxDaemon.SKEP, DIAL);
    }

    @Override
    List<String> localListeners(String command) {
        return List.of("fd://");
    }

    @Override
    String dropIn(DaemonFacts daemon, DaemonFiles files) {
        return "";
    }

    /** Tries an overlay mount in the data directory of these settings, and returns that directory if it fails. */
    public Optional<String> dataRootWithoutOverlays(JsonView settings) throws IOException {
        String dataRoot = LinuxDaemon.SKEP.dataRoot(settings);
        return run(LinuxScript.tryOverlay(dataRoot)).contains("unsupported") ? Optional.of(dataRoot) : Optional.empty();
    }

    /** Copies a package to the host without installing it. */
    public void upload(SkepPackage file) throws IOException {
        run(LinuxScript.upload(file), out -> Files.copy(file.path(), out));
    }

    /**
     * Installs the uploaded package, and starts or restarts skepd unless Docker has the socket.
     *
     * @param dependencies from {@link MachineFacts#missingPackages}
     */
    public void install(SkepPackage file, List<String> dependencies) throws IOException {
        api().close();
        run(LinuxScript.install(file, dependencies));
    }

    /** Validates the configuration of a stopped daemon, and records that it needs no restart. */
    public void confirmStoppedConfiguration() throws IOException {
        var _ = shell().run(
                        HostScripts.load() + "lock\nquietly skepd --validate\nrm -f \"$state/skepd.restart\"\n",
                        Map.of(),
                        Duration.ofMinutes(30));
    }

    /** Completes an installation, and deletes the previous version. */
    public void commit() throws IOException {
        run(LinuxScript.commit());
    }

    /** Returns to the version before {@link #install}. */
    public void rollBack() throws IOException {
        api().close();
        run(LinuxScript.rollBack());
    }

    /** Installs some of {@link MachineFacts#missingPackages}. */
    public void installDependencies(List<String> dependencies) throws IOException {
        run(LinuxScript.installDependencies(dependencies));
    }

    /** Installs the packages for replicated volumes that apt has. If that fails, the user only gets a notice. */
    public void installReplicationPackages() throws IOException {
        run(LinuxScript.installReplicationPackages());
    }

    /**
     * Copies from another host what this one lacks to run that one's projects: the docker CLI, Compose, and the CA
     * certificates of registries. Before Debian 13, no package of the distribution has the CLI without Docker Engine.
     *
     * @return what it has got
     */
    public List<String> copyToolsFrom(SkepHost source) throws IOException {
        LinuxScript pack = LinuxScript.packTools(run(LinuxScript.findCompose()).isBlank());
        try (SshProcess archive = source.shell().open(pack.text(), pack.variables(LinuxDaemon.SKEP))) {
            return run(LinuxScript.unpackTools(), archive.input()::transferTo)
                    .lines()
                    .toList();
        }
    }

    /** Examines the host, with the data directory of these settings and the interface between the nodes. */
    public ReplicationFacts observeReplication(JsonView settings, String link) throws IOException {
        return ReplicationFacts.parse(run(LinuxScript.replicationFacts(LinuxDaemon.SKEP.dataRoot(settings), link)));
    }

    @Override
    public void reset(HostFacts facts, DaemonFiles original, boolean volumes) throws IOException {
        api().close();
        run(LinuxScript.uninstall(facts.daemon(), volumes));
        if (!facts.machine().firewall().isEmpty()) {
            run(LinuxScript.closeReplicaPorts(facts.machine().firewall()));
        }
        if (!facts.daemon().managed().fields().isEmpty()) {
            configure(facts, original, false);
        }
    }
}
