package io.skep.cli.doctor;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.Finding.Severity;
import io.skep.apitypes.finding.FindingCode;
import io.skep.certs.PrivateFiles;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.FormatOption;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.engine.JsonFields;
import io.skep.common.text.ShellWords;
import io.skep.config.Configuration;
import io.skep.config.ConfigurationException;
import io.skep.config.DaemonArguments;
import io.skep.config.HostEnvironment;
import io.skep.config.LoadedConfiguration;
import io.skep.linux.DaemonLog;
import io.skep.linux.HostMachine;
import io.skep.linux.InitPrograms;
import io.skep.linux.LinuxClock;
import io.skep.linux.SearchPath;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;
import picocli.CommandLine.Unmatched;

/** {@code skep doctor}: checks that this host meets Skep's requirements and suggests fixes. */
@Command(
        name = "doctor",
        description = {
            "Check that this host meets Skep's requirements, and suggest fixes.",
            "Checks the kernel, memory limits, binaries, clock, ports, firewall, MTU, certificates, disk, Java and node"
                    + " conditions. skepd need not be running. Without root, it cannot see other users' processes and"
                    + " files. Exits with 1 if a problem prevents Skep from running.",
            "Accepts the options of skepd. Only with --bundle do --context and --host select a daemon."
        },
        customSynopsis = {
            "skep doctor [--format=FORMAT] [SKEPD_OPTIONS]",
            "       skep doctor --bundle=FILE [-c=CONTEXT | -H=HOST]"
        },
        footer = "skep doctor --config-file daemon.json",
        modelTransformer = DoctorCommand.RepeatableOptions.class,
        mixinStandardHelpOptions = true)
public final class DoctorCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private FormatOption format = new FormatOption();

    @Option(
            names = "--bundle",
            paramLabel = "FILE",
            description = "Write a ZIP file for a bug report, with the versions, status, conditions and recent logs of"
                    + " all nodes, without secrets")
    private @Nullable Path bundle;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Spec
    private CommandSpec spec = CommandSpec.create();

    @Unmatched
    private List<String> flags = new ArrayList<>();

    /** Allows several {@code --host} options, as skepd does. */
    static final class RepeatableOptions implements CommandLine.IModelTransformer {
        @Override
        public CommandSpec transform(CommandSpec command) {
            command.parser().overwrittenOptionsAllowed(true);
            return command;
        }
    }

    public DoctorCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        if (bundle != null) {
            return writeBundle(bundle);
        }
        OptionSpec host = spec.findOption("--host");
        if (spec.findOption("--context").getValue() != null
                || (host.getValue() != null && host.stringValues().isEmpty())) {
            throw new CommandLine.ParameterException(
                    spec.commandLine(),
                    "selecting a daemon does not apply to \"skep doctor\" without --bundle, which checks this host");
        }
        // Here --host is skepd's option, which may be repeated.
        host.stringValues().forEach(address -> flags.add("--host=" + address));
        return print(checkHost());
    }

    private int writeBundle(Path file) throws IOException {
        // Unknown options are rejected on every kind of host.
        var _ = DaemonArguments.parse(flags);
        Path target = file.toAbsolutePath();
        if ((Files.exists(target) && !Files.isRegularFile(target, LinkOption.NOFOLLOW_LINKS))
                || !Files.isDirectory(target.resolveSibling("."))) {
            throw new IOException("failed to write " + file + ": specify a regular file in an existing directory");
        }
        BundleArchive archive = new SupportBundle(daemon::api).collect();
        archive.add(
                "client.txt",
                () -> "%s\n%s %s, Java %s\n%s\n"
                        .formatted(
                                String.join(" ", spec.root().version()),
                                System.getProperty("os.name"),
                                System.getProperty("os.arch"),
                                Runtime.version(),
                                terminal.clock().instant()));
        // On a node, these explain a daemon that does not start.
        if (Files.isDirectory(Path.of("/etc/skep"))) {
            archive.add("this-host/doctor.json", this::hostReport);
            archive.add("this-host/journal.log", DaemonLog::fromJournal);
        }
        PrivateFiles.write(target, archive.finish(), PrivateFiles.Readers.OWNER);
        if (format.isJson()) {
            terminal.printJson(
                    JsonFields.object(Map.entry("File", file.toString()), Map.entry("Missing", archive.missing())));
        } else {
            archive.missing().forEach(line -> terminal.err().println("not collected: " + line));
            terminal.out().println("Wrote " + file + ". It contains names and addresses; read it before you share it.");
        }
        return CommandLine.ExitCode.OK;
    }

    private List<Map<String, Object>> hostReport() throws IOException {
        try {
            return checkHost().stream().map(DoctorFindings::json).toList();
        } catch (ConfigurationException e) {
            throw new IOException(e.getMessage(), e);
        }
    }

    private List<Finding> checkHost() throws IOException {
        Configuration configuration = LoadedConfiguration.load(
                        DaemonArguments.parse(flags), HostEnvironment.ofThisProcess(false))
                .configuration();
        Doctor doctor = new Doctor(
                Path.of("/"), configuration, name -> SearchPath.find(name).isPresent());
        List<Finding> findings = new ArrayList<>();
        if (Files.exists(Path.of("/proc/self"))) {
            if (configuration.engine().enabled()) {
                findings.addAll(new GuestFindings(Path.of("/")).all(configuration.dataRoot()));
                findings.addAll(doctor.kernel());
                findings.add(doctor.memory());
                findings.addAll(doctor.binaries(() -> RuntimeFinding.of(configuration.engine())));
                findings.add(Doctor.init(InitPrograms.find()));
                findings.addAll(doctor.idleContainerd());
                if (configuration.engine().containerd().isEmpty()) {
                    findings.add(OverlayFinding.of(configuration.dataRoot()));
                }
                findings.addAll(ReplicationFindings.of(configuration, System.getenv("DOCKER_HOST")));
            }
            findings.addAll(doctor.lowMemory(HostMachine.memoryBytes()));
            findings.add(clock(LinuxClock.isSynchronized()));
            findings.addAll(doctor.ports());
            findings.addAll(SocketFindings.of(Path.of("/")));
            findings.addAll(FirewallFindings.of(configuration.hosts(), System.getenv("DOCKER_HOST")));
            findings.add(doctor.mtu());
            findings.addAll(doctor.certificates(terminal.clock().instant()));
            findings.add(doctor.disk());
        }
        findings.add(java(System.getProperty("java.library.path", "")));
        ConditionFindings.addTo(findings, ConditionFindings.of(configuration.hosts(), System.getenv("DOCKER_HOST")));
        return findings;
    }

    private int print(List<Finding> findings) {
        if (format.isJson()) {
            terminal.printJson(findings.stream().map(DoctorFindings::json).toList());
        } else {
            findings.stream().map(DoctorFindings::line).forEach(terminal.out()::println);
        }
        return findings.stream().anyMatch(each -> each.severity() == Severity.CRITICAL)
                ? CommandLine.ExitCode.SOFTWARE
                : CommandLine.ExitCode.OK;
    }

    static Finding clock(boolean synchronised) {
        return synchronised
                ? DoctorFindings.ok("time", "the clock is synchronized")
                : DoctorFindings.warn(
                        FindingCode.HOST_CLOCK_UNSYNCHRONIZED,
                        "time",
                        "the clock is not synchronized, and certificate validation depends on it",
                        "apt install systemd-timesyncd, then timedatectl set-ntp true");
    }

    /**
     * Reports the running JVM, and warns if the daemon's package lacks its AOT cache.
     *
     * @param libraryPath only in that package is it {@code HOME/program/BUILD/native}
     */
    static Finding java(String libraryPath) {
        String what = Runtime.version() + " in " + System.getProperty("java.home");
        Matcher installed = Pattern.compile("(/.*)/program/[^/]+/native").matcher(libraryPath);
        return !installed.matches() || Files.exists(Path.of(libraryPath).resolveSibling("aot.flags"))
                ? DoctorFindings.ok("java", what)
                : DoctorFindings.warn(
                        FindingCode.HOST_AOT_CACHE_MISSING,
                        "java",
                        what + ", without the AOT cache for faster startup",
                        "with 450 MiB of memory available, run as root: "
                                + ShellWords.quote(installed.group(1) + "/bin/lib/train"));
    }
}
