package io.skep.e2e.lab;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

/** A plain-HTTP image registry on this machine, reachable from the hosts of a lab once it is constructed. */
public final class LabRegistry implements AutoCloseable {

    private final String address;
    private final Process process;

    public LabRegistry(Lab lab) throws IOException {
        this(lab, "registry", "");
    }

    /** Returns a registry for the user bee with the password honey. */
    public static LabRegistry withPassword(Lab lab) throws IOException {
        Path passwords = Files.writeString(
                Files.createDirectories(lab.state()).resolve("passwords"),
                "bee:$2b$04$mglV7GJCBct.ds.4URQLhO3YZQHQWhS.evhtKoXq4dtXMY/KgC8T.\n");
        return new LabRegistry(lab, "private", "auth: {htpasswd: {realm: hive, path: " + passwords + "}}\n");
    }

    private LabRegistry(Lab lab, String name, String more) throws IOException {
        address = lab.gateway() + ":" + LabAddresses.allocatePort();
        Files.createDirectories(lab.state());
        Path file = lab.state().resolve(name + ".yml");
        Files.writeString(
                file,
                "version: 0.1\nstorage: {filesystem: {rootdirectory: %s}}\nhttp: {addr: \"%s\"}\n"
                                .formatted(lab.state().resolve(name), address)
                        + more);
        Path log = lab.state().resolve(name + ".log");
        process = new ProcessBuilder("docker-registry", "serve", file.toString())
                .redirectErrorStream(true)
                .redirectOutput(log.toFile())
                .start();
        Supplier<String> output = () -> Shell.run("cat", log.toString()).out();
        try {
            Await.untilContains(output, "listening on");
        } catch (AssertionError e) {
            process.destroyForcibly();
            throw e;
        }
    }

    /** Returns host:port. */
    public String address() {
        return address;
    }

    @Override
    public void close() throws InterruptedException {
        process.destroy();
        process.waitFor(10, TimeUnit.SECONDS);
        process.destroyForcibly();
    }
}
