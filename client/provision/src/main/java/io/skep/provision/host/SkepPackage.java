package io.skep.provision.host;

import io.skep.common.Digests;
import io.skep.common.text.TextDecoder;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.DigestInputStream;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** A package from {@code bin/package} that includes Java: a Debian package or an archive. */
public final class SkepPackage {
    private static final Pattern FILE_NAME =
            Pattern.compile("skep(?!.*-client-).*[-_](amd64|x64|arm64)\\.(deb|tar\\.gz)");
    private static final Pattern GLIBC_VERSION = Pattern.compile("(\\d{1,4})\\.(\\d{1,4})");

    private final Path path;
    private final String format;
    private final String architecture;
    private final SkepVersion version;
    private final String glibc;
    private @Nullable String sha256;

    /** Describes a package. {@code glibc} is the oldest version that it runs with, or empty if unknown. */
    public SkepPackage(Path path, String format, String architecture, SkepVersion version, String glibc) {
        this.path = path;
        this.format = format;
        this.architecture = architecture;
        this.version = version;
        this.glibc = glibc;
    }

    public Path path() {
        return path;
    }

    /** Returns {@code deb} or {@code tar.gz}. */
    public String format() {
        return format;
    }

    /** Returns {@code x64} or {@code arm64}. */
    public String architecture() {
        return architecture;
    }

    /** Returns the build ID, which names the build's directory under {@code program}. */
    public String build() {
        return version.build();
    }

    public SkepVersion version() {
        return version;
    }

    /** Returns why a host's C library cannot run this package; null if it can, or if either version is unknown. */
    public @Nullable String glibcProblem(String installed) {
        if (installed.equals("musl") && !glibc.isEmpty()) {
            return "its C library is musl, but " + path.getFileName()
                    + " needs glibc; use a distribution with glibc, or \"engine: docker\"";
        }
        int number = versionNumber(installed);
        return number > 0 && number < versionNumber(glibc)
                ? "glibc " + installed + " is too old: " + path.getFileName() + " needs " + glibc
                        + " or newer; upgrade the operating system, or name a package built for it with --package"
                : null;
    }

    private static int versionNumber(String version) {
        Matcher parts = GLIBC_VERSION.matcher(version);
        return parts.lookingAt() ? Integer.parseInt(parts.group(1)) * 10_000 + Integer.parseInt(parts.group(2)) : 0;
    }

    /** Reads a package, or all packages in a directory. */
    public static List<SkepPackage> find(Path path) throws IOException {
        if (!Files.isDirectory(path)) {
            return List.of(read(path));
        }
        List<SkepPackage> packages = new ArrayList<>();
        try (Stream<Path> files = Files.list(path)) {
            for (Path file : files.sorted().toList()) {
                if (FILE_NAME.matcher(String.valueOf(file.getFileName())).matches()) {
                    packages.add(read(file));
                }
            }
        }
        return packages;
    }

    private static SkepPackage read(Path file) throws IOException {
        Matcher name = FILE_NAME.matcher(String.valueOf(file.getFileName()));
        PackageContents contents = PackageContents.NONE;
        try (InputStream in = new BufferedInputStream(Files.newInputStream(file))) {
            try {
                if (name.matches()) {
                    contents = name.group(2).equals("deb") ? PackageContents.ofDeb(in) : PackageContents.ofArchive(in);
                }
            } catch (IOException e) {
                throw new IOException(file + " is damaged (" + e.getMessage() + "); build or copy it again", e);
            }
        }
        if (contents.version().build().isEmpty()) {
            throw new IOException(
                    file + " is not a Skep package with Java, such as skep-amd64.deb or skep-arm64.tar.gz");
        }
        return new SkepPackage(
                file,
                name.group(2),
                name.group(1).equals("arm64") ? "arm64" : "x64",
                contents.version(),
                contents.glibc());
    }

    /** Returns whether a host can install a package of a format. */
    public static boolean fits(String format, HostFacts facts) {
        String home = facts.daemon().installation().home();
        boolean deb = format.equals("deb");
        return home.isEmpty() ? !deb || facts.machine().apt() : deb != home.equals("/opt/skep");
    }

    /**
     * Returns the package for a host, or null. An existing installation keeps its package format. Prefers the newest
     * version, and then the Debian package.
     */
    public static @Nullable SkepPackage choose(List<SkepPackage> packages, HostFacts facts) {
        SkepPackage best = null;
        for (SkepPackage candidate : packages) {
            boolean deb = candidate.format().equals("deb");
            if (fits(candidate.format(), facts)
                    && candidate.architecture().equals(facts.machine().architecture())
                    && (best == null
                            || best.version().isOlderThan(candidate.version())
                            || (deb && best.build().equals(candidate.build())))) {
                best = candidate;
            }
        }
        return best;
    }

    /** Caches the checksum, so that the file is hashed once for all hosts. */
    public synchronized String sha256() throws IOException {
        if (sha256 != null) {
            return sha256;
        }
        try (DigestInputStream in = new DigestInputStream(Files.newInputStream(path), Digests.sha256())) {
            in.transferTo(OutputStream.nullOutputStream());
            String actual = HexFormat.of().formatHex(in.getMessageDigest().digest());
            verify(actual);
            sha256 = actual;
            return actual;
        }
    }

    /** Compares a checksum with the one in {@code SHA256SUMS} beside the package, if that lists it. */
    private void verify(String actual) throws IOException {
        Path sums = path.resolveSibling("SHA256SUMS");
        if (!Files.isRegularFile(sums)) {
            return;
        }
        byte[] content;
        try (InputStream in = Files.newInputStream(sums)) {
            content = in.readNBytes(1 << 20);
        }
        Matcher line = Pattern.compile(
                        "(?m)^(\\p{XDigit}{64}) [ *]" + Pattern.quote(String.valueOf(path.getFileName())) + "$")
                .matcher(TextDecoder.decode(sums.toString(), content));
        if (line.find() && !line.group(1).equalsIgnoreCase(actual)) {
            throw new IOException(path + " does not match its checksum in " + sums + "; copy both files again");
        }
    }
}
