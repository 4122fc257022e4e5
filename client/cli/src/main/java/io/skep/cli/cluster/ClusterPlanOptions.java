package io.skep.cli.cluster;

import io.skep.cli.command.CommandContext;
import io.skep.cli.command.DurationConverter;
import io.skep.provision.apply.ClusterCertificates;
import io.skep.provision.apply.ClusterDirectory;
import io.skep.provision.apply.ClusterHosts;
import io.skep.provision.apply.Provisioner;
import io.skep.provision.host.SkepPackage;
import io.skep.provision.inventory.Inventory;
import io.skep.provision.plan.ClusterPlan;
import io.skep.provision.plan.HostStep;
import io.skep.provision.plan.PlanOptions;
import io.skep.provision.release.ClientRelease;
import io.skep.provision.release.PackageSupply;
import java.io.IOException;
import java.net.URISyntaxException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The options that {@code skep cluster plan} and {@code apply} share. */
final class ClusterPlanOptions {
    private static final String OWN_PACKAGES = "bin/lib/own-packages";

    private final List<SkepPackage> made = new ArrayList<>();

    @Option(
            names = "--package",
            paramLabel = "PATH",
            description =
                    "A Skep package (.deb or .tar.gz), or a directory of them (repeatable; default: those beside the"
                            + " cluster file, and those of this skep's release or build)")
    private List<Path> packages = new ArrayList<>();

    @Option(
            names = "--prune",
            description =
                    "Drain and remove the nodes that are not in the file; also remove unlisted notification channels, and unfollow unlisted stacks")
    private boolean prune;

    @Option(
            names = "--certs",
            paramLabel = "DIR",
            description = "Directory of the API's CA, as for skep certs (default: ~/.skep/clusters/NAME/certs)")
    private @Nullable Path certificates;

    @Option(
            names = "--renew-certificates",
            description = "Renew all API certificates, not only those that expire within 90 days")
    private boolean renew;

    @Option(names = "--replace-ca", description = "Replace certificates from another CA, which locks out its clients")
    private boolean replaceCa;

    @Option(names = "--downgrade", description = "Allow a package that is older than the installed Skep")
    private boolean downgrade;

    @Option(
            names = "--timeout",
            paramLabel = "DURATION",
            converter = DurationConverter.class,
            description = "How long a node may take to become healthy (default: 2m)")
    private Duration timeout = Duration.ofMinutes(2);

    ClusterPlanOptions() {}

    /** For a command that has only these options. */
    ClusterPlanOptions(List<Path> packages, @Nullable Path certificates, boolean replaceCa, Duration timeout) {
        this.packages = packages;
        this.certificates = certificates;
        this.replaceCa = replaceCa;
        this.timeout = timeout;
    }

    Provisioner provisioner(
            CommandContext terminal, Path file, Inventory inventory, ClusterHosts hosts, ClusterProgress progress)
            throws IOException {
        ClusterDirectory directory = ClusterOptions.directory(terminal, inventory.name());
        String passphrase = terminal.environment().get("SKEP_CA_PASSPHRASE");
        Provisioner.Workstation local = new Provisioner.Workstation(
                file,
                directory,
                new ClusterCertificates(
                        certificates == null ? directory.certificates() : certificates,
                        key -> passphrase != null
                                ? passphrase.toCharArray()
                                : terminal.secrets().prompt("Passphrase for " + key),
                        terminal.clock(),
                        renew),
                ClusterOptions.contexts(terminal, inventory.name()),
                supply(terminal, packages, made, file, progress),
                terminal.environment(),
                terminal.clock(),
                timeout);
        return new Provisioner(inventory, hosts, local, new PlanOptions(prune, replaceCa, downgrade), progress);
    }

    /** Supplies the named packages, or else those in the default directories and those of the client's release. */
    static PackageSupply supply(CommandContext terminal, List<Path> packages, Path file, ClusterProgress progress)
            throws IOException {
        return supply(terminal, packages, List.of(), file, progress);
    }

    private static PackageSupply supply(
            CommandContext terminal, List<Path> packages, List<SkepPackage> made, Path file, ClusterProgress progress)
            throws IOException {
        List<SkepPackage> found = new ArrayList<>();
        for (Path path : packages.isEmpty() ? defaultDirectories(file) : packages) {
            List<SkepPackage> there = SkepPackage.find(path);
            if (there.isEmpty() && !packages.isEmpty()) {
                throw new IOException(path + " has no Skep package, such as skep-amd64.deb or skep-arm64.tar.gz");
            }
            found.addAll(there);
        }
        found.addAll(made);
        Path home = packages.isEmpty() ? home() : null;
        ClientRelease release = home == null ? null : ClientRelease.read(home, terminal.environment());
        return new PackageSupply(found, release, progress::note);
    }

    /**
     * Builds packages of this Skep for the next {@link #provisioner}, if the plan lacks one and the user named none.
     * Returns whether it did.
     */
    boolean makeMissingPackages(CommandContext terminal, Inventory inventory, ClusterPlan plan) throws IOException {
        Path home = home();
        if (home == null
                || !Files.isExecutable(home.resolve(OWN_PACKAGES))
                || !packages.isEmpty()
                || plan.with(HostStep.INSTALL).stream().allMatch(host -> host.skepPackage() != null)) {
            return false;
        }
        terminal.out().println("No package for some hosts was found, so one is made of " + home + ".");
        Path directory =
                ClusterOptions.directory(terminal, inventory.name()).path().resolve("packages");
        Process script = new ProcessBuilder(home.resolve(OWN_PACKAGES).toString(), directory.toString())
                .redirectError(ProcessBuilder.Redirect.INHERIT)
                .start();
        String output = new String(script.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        if (script.onExit().join().exitValue() != 0) {
            throw new IOException("failed to make a package; name one from a release with --package");
        }
        made.addAll(SkepPackage.find(Path.of(output.strip())));
        return true;
    }

    private static List<Path> defaultDirectories(Path file) throws IOException {
        List<Path> directories = new ArrayList<>();
        directories.add(file.toAbsolutePath().resolveSibling(".").normalize());
        Path home = home();
        if (home != null) {
            directories.addAll(List.of(home, home.resolve("target")));
        }
        return directories.stream().filter(Files::isDirectory).distinct().toList();
    }

    /** Returns the source tree or the installation that this command runs from. */
    private static @Nullable Path home() throws IOException {
        try {
            Path home = Path.of(ClusterPlanOptions.class
                    .getProtectionDomain()
                    .getCodeSource()
                    .getLocation()
                    .toURI());
            while (home != null && !Files.isRegularFile(home.resolve("bin").resolve("skep"))) {
                home = home.getParent();
            }
            return home;
        } catch (URISyntaxException e) {
            throw new IOException("failed to find the directory of skep; use --package", e);
        }
    }
}
