package io.skep.engine.runtime;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Version queries to runtimes that work, hang or are missing. */
@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
final class RuntimeVersionTest {
    private static final RuntimeVersion UNKNOWN = new RuntimeVersion("", "", "");
    private static final Duration NEVER_REACHED = Duration.ofHours(1);

    @TempDir
    Path directory;

    private String runtime(String script) throws IOException {
        Path file = Files.writeString(directory.resolve("runtime"), "#!/bin/sh\n" + script + "\n");
        Files.setAttribute(file, "unix:mode", 0700);
        return file.toString();
    }

    private Optional<ProcessHandle> child() throws IOException {
        return ProcessHandle.of(Long.parseLong(
                Files.readString(directory.resolve("runtime.child")).strip()));
    }

    @Test
    void readsNameVersionAndCommit() throws Exception {
        assertThat(RuntimeVersion.of(runtime("echo runc version 1.2.3; echo commit: v1.2.3-0-gabc"), NEVER_REACHED))
                .isEqualTo(new RuntimeVersion("runc", "1.2.3", "v1.2.3-0-gabc"));
    }

    @Test
    void missingBinaryHasNoVersion() throws Exception {
        assertThat(RuntimeVersion.of(directory.resolve("missing").toString())).isEqualTo(UNKNOWN);
    }

    @Test
    void killsHangingRuntimeAndItsChildren() throws Exception {
        assertThat(RuntimeVersion.of(runtime("sleep 300 & echo $! >\"$0.child\"; wait")))
                .isEqualTo(UNKNOWN);
        Optional<ProcessHandle> child = child();
        if (child.isPresent()) {
            assertThat(child.get().onExit()).succeedsWithin(Duration.ofSeconds(30));
        }
    }

    @Test
    void doesNotWaitForChildThatKeepsOutputOpen() throws Exception {
        String runtime = runtime("sleep 300 & echo $! >\"$0.child\"; echo crun version 1.8");
        try {
            assertThat(RuntimeVersion.of(runtime, NEVER_REACHED)).isEqualTo(new RuntimeVersion("crun", "1.8", ""));
        } finally {
            child().ifPresent(ProcessHandle::destroyForcibly);
        }
    }
}
