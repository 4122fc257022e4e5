package io.skep.operations.project;

import io.skep.backup.restic.ResticDirectories;
import io.skep.engine.Engine;
import io.skep.operations.inventory.FormerContainers;
import io.skep.operations.inventory.HostSettings;
import io.skep.operations.inventory.NodeData;
import io.skep.wire.BackupScope;
import java.io.IOException;

/** What the backups and restores of the apps on this node work with. */
record ProjectHost(
        Engine engine,
        DockerJson json,
        ResticDirectories directories,
        ProjectJournals journals,
        FormerContainers former,
        HostSettings settings) {
    NodeData inventory(BackupScope scope) throws IOException {
        return new NodeData(engine, former, scope);
    }

    ProjectInstaller installer(String app) {
        return new ProjectInstaller(engine, json, journals, app);
    }
}
