package io.skep.cli.backup;

import io.skep.apitypes.backup.BackupOverview;
import io.skep.apitypes.backup.BackupRoutes;
import io.skep.http.ApiClient;
import java.io.IOException;
import picocli.CommandLine.Option;

/** The option that selects one of several backup repositories. */
final class RepositoryName {
    @Option(names = "--name", paramLabel = "NAME", description = "One of several repositories, such as offsite")
    private String name = "";

    BackupOverview.Query query() {
        return new BackupOverview.Query(name);
    }

    boolean isGiven() {
        return !name.isEmpty();
    }

    /** Returns the status of the repository, which need not exist. */
    BackupOverview status(ApiClient api) throws IOException {
        BackupOverview status = api.call(BackupRoutes.STATUS.at().withQuery(query()));
        if (isGiven() && !status.name().equals(name)) {
            // It has ignored the name, and would apply a change to its only repository.
            throw new IOException("this cluster supports only one repository; upgrade its managers");
        }
        return status;
    }
}
