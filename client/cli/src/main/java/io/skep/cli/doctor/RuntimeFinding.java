package io.skep.cli.doctor;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.FindingCode;
import io.skep.common.ChildJvm;
import io.skep.config.Configuration;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/** Runs the daemon's check of the OCI runtime, which starts a test container, and reports its result. */
final class RuntimeFinding {
    private static final String SUBJECT = "runtime";
    private static final String MAIN_CLASS = "io.skep.daemon.RuntimeCheck";

    private RuntimeFinding() {}

    static Finding of(Configuration.Engine engine) {
        if (ClassLoader.getSystemResource(MAIN_CLASS.replace('.', '/') + ".class") == null) {
            return notTested("this skep has no daemon", "run the skep that is installed with skepd");
        }
        try {
            if (!Files.getAttribute(Path.of("/proc/self"), "unix:uid").equals(0)) {
                return notTested("only root can run a test container", "run sudo skep doctor");
            }
            ProcessBuilder builder = ChildJvm.builder(MAIN_CLASS, 64);
            builder.command().add(engine.defaultRuntime());
            engine.runtimes().forEach((name, command) -> builder.command().addAll(List.of(name, command)));
            // The child limits the time of each of its steps.
            Process child = builder.start();
            List<String> lines = child.inputReader().lines().toList();
            return child.onExit().join().exitValue() != 0 || lines.isEmpty()
                    ? notTested("the check failed", "see the error above")
                    : of(lines.getFirst(), lines.subList(1, lines.size()));
        } catch (IOException e) {
            return notTested(String.valueOf(e.getMessage()), "");
        }
    }

    private static Finding of(String working, List<String> problems) {
        String reasons = String.join("; ", problems);
        if (working.isEmpty()) {
            return DoctorFindings.fail(
                    FindingCode.HOST_RUNTIME_FAILED,
                    SUBJECT,
                    reasons,
                    "reinstall or upgrade the runtime, or set \"default-runtime\" to another");
        }
        return problems.isEmpty()
                ? DoctorFindings.ok(SUBJECT, working + " ran a test container")
                : DoctorFindings.warn(
                        FindingCode.HOST_RUNTIME_FALLBACK,
                        SUBJECT,
                        reasons + "; skepd uses " + working + ", which ran a test container",
                        "upgrade crun, or set \"default-runtime\" to " + working);
    }

    private static Finding notTested(String reason, String fix) {
        return DoctorFindings.warn(
                FindingCode.HOST_CHECK_SKIPPED, SUBJECT, "installed, but not tested: " + reason, fix);
    }
}
