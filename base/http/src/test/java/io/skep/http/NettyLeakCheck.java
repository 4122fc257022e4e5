package io.skep.http;

import static org.assertj.core.api.Assertions.assertThat;

import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.netty.util.ResourceLeakDetector;
import java.lang.ref.Reference;
import java.lang.ref.ReferenceQueue;
import java.lang.ref.WeakReference;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.ExtensionContext;

/**
 * Fails a test run in which a Netty buffer was not released. JUnit loads it in each module that depends on this
 * module's test jar. It checks once, after the last class, because that takes a full garbage collection.
 */
public final class NettyLeakCheck implements BeforeAllCallback {
    private static final String RECORDS = "io.netty.leakDetection.targetRecords";

    /** Static, because JUnit may run several times in one JVM, and Netty reports between its runs too. */
    private static final List<String> LEAKS = new CopyOnWriteArrayList<>();

    public NettyLeakCheck() {
        // Tracks every buffer, so that a leak fails every run. Recording each access too would be slow.
        System.setProperty(RECORDS, System.getProperty(RECORDS, "0"));
        ResourceLeakDetector.setLevel(ResourceLeakDetector.Level.PARANOID);
        ByteBufUtil.setLeakListener((_, records) -> LEAKS.add(records));
    }

    @Override
    public void beforeAll(ExtensionContext context) {
        var _ = context.getRoot().getStore(ExtensionContext.Namespace.GLOBAL).computeIfAbsent(NettyLeakCheck.class, _ ->
                (AutoCloseable) this::check);
    }

    private void check() throws InterruptedException {
        ReferenceQueue<Object> collected = new ReferenceQueue<>();
        Reference<Object> marker = new WeakReference<>(new Object(), collected);
        System.gc();
        assertThat(collected.remove()).isSameAs(marker);
        // Netty reports the collected buffers at the next allocation.
        Unpooled.directBuffer(1).release();
        List<String> leaks = List.copyOf(LEAKS);
        LEAKS.removeAll(leaks);
        if (!leaks.isEmpty()) {
            throw new AssertionError("a ByteBuf was not released; to see its last uses, run the tests with -D" + RECORDS
                    + "=20" + String.join("\n", leaks));
        }
    }
}
