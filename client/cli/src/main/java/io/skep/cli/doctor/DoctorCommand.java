package io.skep.cli.doctor;

import io.skep.cli.command.CommandContext;
import io.skep.cli.command.FormatOption;
import io.skep.cli.engine.JsonFields;
import io.skep.config.Configuration;
import io.skep.config.DaemonArguments;
import io.skep.config.HostEnvironment;
import io.skep.config.LoadedConfiguration;
import io.skep.linux.HostMachine;
import io.skep.linux.InitPrograms;
import io.skep.linux.LinuxClock;
import io.skep.linux.SearchPath;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Unmatched;

/** {@code skep doctor}: checks that this host meets Skep's requirements and suggests fixes. */
@Command(
        name = "doctor",
        description = {
            "Check that this host meets Skep's requirements, and suggest fixes.",
            "Checks the kernel, memory limits, binaries, clock, ports, firewall, MTU, certificates, disk, Java and node"
                    + " conditions. skepd need not be running. Without root, it cannot see other users' processes and"
                    + " files. Exits with 1 if a problem prevents Skep from running.",
            "Accepts the options of skepd."
        },
        customSynopsis = "skep doctor [--format=FORMAT] [SKEPD_OPTIONS]",
        footer = "skep doctor --config-file daemon.json",
        mixinStandardHelpOptions = true)
public final class DoctorCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private FormatOption format = new FormatOption();

    @Unmatched
    private List<String> flags = new ArrayList<>();

    public DoctorCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        Configuration configuration = LoadedConfiguration.load(
                        DaemonArguments.parse(flags), HostEnvironment.ofThisProcess(false))
                .configuration();
        Doctor doctor = new Doctor(
                Path.of("/"), configuration, name -> SearchPath.find(name).isPresent());
        List<DoctorFinding> findings = new ArrayList<>();
        if (Files.exists(Path.of("/proc/self"))) {
            if (configuration.engine().enabled()) {
                findings.addAll(doctor.kernel());
                findings.add(doctor.memory());
                findings.addAll(doctor.binaries());
                findings.add(Doctor.init(InitPrograms.find()));
                findings.addAll(doctor.idleContainerd());
            }
            findings.addAll(doctor.lowMemory(HostMachine.memoryBytes()));
            findings.add(clock(LinuxClock.isSynchronized()));
            findings.addAll(doctor.ports());
            findings.addAll(FirewallFindings.of(configuration.hosts(), System.getenv("DOCKER_HOST")));
            findings.add(doctor.mtu());
        }
        findings.addAll(doctor.certificates(terminal.clock().instant()));
        findings.add(doctor.disk());
        findings.add(java());
        ConditionFindings.addTo(findings, ConditionFindings.of(configuration.hosts(), System.getenv("DOCKER_HOST")));
        return print(findings);
    }

    private int print(List<DoctorFinding> findings) {
        if (format.isJson()) {
            terminal.printJson(findings.stream().map(DoctorCommand::json).toList());
        } else {
            findings.forEach(terminal.out()::println);
        }
        return findings.stream().anyMatch(each -> each.level() == DoctorFinding.Level.FAIL)
                ? CommandLine.ExitCode.SOFTWARE
                : CommandLine.ExitCode.OK;
    }

    static DoctorFinding clock(boolean synchronised) {
        return synchronised
                ? DoctorFinding.ok("time", "the clock is synchronized")
                : DoctorFinding.warn(
                        "time",
                        "the clock is not synchronized, and certificate validation depends on it",
                        "apt install systemd-timesyncd, then timedatectl set-ntp true");
    }

    /** Reports the running JVM, and warns if the package lacks its AOT cache. */
    private static DoctorFinding java() {
        String what = Runtime.version() + " in " + System.getProperty("java.home");
        // Only the launcher of the daemon's package sets this property to the build's directory of native libraries.
        String libraries = System.getProperty("java.library.path", "");
        return !libraries.endsWith("/native") || Files.exists(Path.of(libraries).resolveSibling("aot.flags"))
                ? DoctorFinding.ok("java", what)
                : DoctorFinding.warn(
                        "java",
                        what + ", without the AOT cache for faster startup",
                        "run bin/lib/train in Skep's installation directory");
    }

    private static Map<String, Object> json(DoctorFinding finding) {
        return JsonFields.object(
                Map.entry("Level", finding.level().name().toLowerCase(Locale.ROOT)),
                Map.entry("Subject", finding.subject()),
                Map.entry("Message", finding.message()),
                Map.entry("Fix", finding.fix()));
    }
}
