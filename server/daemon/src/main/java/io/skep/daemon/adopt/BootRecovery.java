package io.skep.daemon.adopt;

import io.skep.linux.AtomicFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** A systemd service that runs a step at boot while a switch of engines is unfinished, and a notice at login. */
final class BootRecovery {
    private static final Path UNIT = Path.of("/etc/systemd/system/skep-adoption.service");
    private static final Path NOTICE = Path.of("/run/motd.d/skep-adoption");

    private BootRecovery() {}

    static void arm(String step, String notice, Path dataRoot) throws IOException {
        EngineUnits.write(UNIT, """
                [Unit]
                Description=Recovery of an interrupted switch between Docker and Skep
                Wants=network-online.target
                After=network-online.target remote-fs.target
                RequiresMountsFor="%s"
                ConditionPathExists=/usr/bin/skepd

                [Service]
                Type=exec
                ExecStart=/usr/bin/skepd adopt %s
                StandardOutput=journal+console
                """.formatted(dataRoot, step));
        EngineUnits.link(UNIT, "multi-user.target");
        announce(notice);
    }

    /** Returns whether a step has taken the switch up since this boot, so that a command is in charge of it. */
    static boolean isResumed() {
        return Files.exists(NOTICE);
    }

    static void announce(String notice) throws IOException {
        EngineUnits.write(NOTICE, "Skep: " + notice + "\n");
    }

    static void disarm() throws IOException {
        EngineUnits.unlink(UNIT, "multi-user.target");
        AtomicFiles.delete(UNIT);
        AtomicFiles.delete(NOTICE);
    }
}
