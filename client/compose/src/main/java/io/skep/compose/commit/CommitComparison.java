package io.skep.compose.commit;

import io.skep.compose.deploy.ServiceImage;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Tells whether a commit asks the same of its stack as the one before, and reports the digests for the next one. */
final class CommitComparison {
    private final List<String> baseline;
    private final @Nullable CommitDigests own;
    private final Consumer<List<String>> report;

    /** @param baseline the digests of the commit before; empty if this one is deployed in any case */
    CommitComparison(List<String> baseline, CommitProject project, Consumer<List<String>> report) {
        this.baseline = baseline;
        this.own = digestsOrNull(project);
        this.report = report;
    }

    /** An invalid project equals no other; its deployment names the error. */
    private static @Nullable CommitDigests digestsOrNull(CommitProject project) {
        try {
            return CommitDigests.of(project);
        } catch (IOException _) {
            return null;
        }
    }

    boolean hasSameFiles() {
        if (own == null) {
            return false;
        }
        boolean same = baseline.contains(own.withSources());
        report.accept(same ? baseline : List.of(own.withSources()));
        return same;
    }

    boolean hasSameImages(Map<String, ServiceImage> built) {
        if (own == null || built.isEmpty()) {
            return false;
        }
        String digest = own.withImages(built);
        report.accept(List.of(own.withSources(), digest));
        return baseline.contains(digest);
    }
}
