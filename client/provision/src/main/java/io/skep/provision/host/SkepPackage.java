package io.skep.provision.host;

import io.skep.certs.TextDecoder;
import io.skep.common.Digests;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.DigestInputStream;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.apache.commons.compress.archivers.ar.ArArchiveInputStream;
import org.apache.commons.compress.archivers.tar.TarArchiveInputStream;
import org.apache.commons.compress.compressors.CompressorStreamFactory;
import org.jspecify.annotations.Nullable;

/** A package from {@code bin/package} that includes Java: a Debian package or an archive. */
public final class SkepPackage {
    private static final Pattern FILE_NAME =
            Pattern.compile("skep(?!.*-client-).*[-_](amd64|x64|arm64)\\.(deb|tar\\.gz)");
    private static final Pattern PROGRAM =
            Pattern.compile("(?:\\./)?(?:usr/lib/skep/packed|skep/program)/([\\w.+~-]+)/.*");

    private static final Pattern GLIBC_VERSION = Pattern.compile("(\\d{1,4})\\.(\\d{1,4})");
    private static final Pattern GLIBC_DEPENDENCY = Pattern.compile("(?m)^Depends:.*\\blibc6 \\(>= ([\\d.]+)");

    private record Contents(String build, String glibc) {
        static final Contents NONE = new Contents("", "");
    }

    private final Path path;
    private final String format;
    private final String architecture;
    private final String build;
    private final String glibc;
    private @Nullable String sha256;

    /** Describes a package. {@code glibc} is the oldest version that it runs with, or empty if unknown. */
    public SkepPackage(Path path, String format, String architecture, String build, String glibc) {
        this.path = path;
        this.format = format;
        this.architecture = architecture;
        this.build = build;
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
        return build;
    }

    /** Returns why a host's glibc is too old for this package; null if it is not, or if either version is unknown. */
    public @Nullable String glibcProblem(String installed) {
        int version = versionNumber(installed);
        return version > 0 && version < versionNumber(glibc)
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
        Contents contents = Contents.NONE;
        try (InputStream in = new BufferedInputStream(Files.newInputStream(file))) {
            try {
                if (name.matches()) {
                    contents = name.group(2).equals("deb")
                            ? readDeb(in)
                            : new Contents(firstBuild(decompress(name.group(), in)), "");
                }
            } catch (IOException e) {
                throw new IOException(file + " is damaged (" + e.getMessage() + "); build or copy it again", e);
            }
        }
        if (contents.build().isEmpty()) {
            throw new IOException(
                    file + " is not a Skep package with Java, such as skep-amd64.deb or skep-arm64.tar.gz");
        }
        return new SkepPackage(
                file,
                name.group(2),
                name.group(1).equals("arm64") ? "arm64" : "x64",
                contents.build(),
                contents.glibc());
    }

    private static Contents readDeb(InputStream in) throws IOException {
        ArArchiveInputStream members = new ArArchiveInputStream(in);
        String glibc = "";
        for (var member = members.getNextEntry(); member != null; member = members.getNextEntry()) {
            if (member.getName().startsWith("control.tar")) {
                glibc = requiredGlibc(decompress(member.getName(), members));
            } else if (member.getName().startsWith("data.tar")) {
                return new Contents(firstBuild(decompress(member.getName(), members)), glibc);
            }
        }
        return Contents.NONE;
    }

    private static InputStream decompress(String name, InputStream in) throws IOException {
        return name.endsWith(".tar")
                ? in
                : new CompressorStreamFactory().createCompressorInputStream(new BufferedInputStream(in));
    }

    private static String requiredGlibc(InputStream controlTar) throws IOException {
        TarArchiveInputStream entries = new TarArchiveInputStream(controlTar);
        for (var entry = entries.getNextEntry(); entry != null; entry = entries.getNextEntry()) {
            if (entry.getName().matches("(\\./)?control")) {
                Matcher dependency =
                        GLIBC_DEPENDENCY.matcher(new String(entries.readNBytes(1 << 16), StandardCharsets.UTF_8));
                return dependency.find() ? dependency.group(1) : "";
            }
        }
        return "";
    }

    private static String firstBuild(InputStream tar) throws IOException {
        TarArchiveInputStream entries = new TarArchiveInputStream(tar);
        for (var entry = entries.getNextEntry(); entry != null; entry = entries.getNextEntry()) {
            Matcher program = PROGRAM.matcher(entry.getName());
            if (program.matches()) {
                return program.group(1);
            }
        }
        return "";
    }

    /**
     * Returns the package for a host, or null. An existing installation keeps its package format. Prefers the newest
     * build, and then the Debian package.
     */
    public static @Nullable SkepPackage choose(List<SkepPackage> packages, HostFacts facts) {
        String home = facts.daemon().installation().home();
        SkepPackage best = null;
        for (SkepPackage candidate : packages) {
            boolean deb = candidate.format().equals("deb");
            boolean fits = home.isEmpty() ? !deb || facts.machine().apt() : deb != home.equals("/opt/skep");
            if (fits
                    && candidate.architecture().equals(facts.machine().architecture())
                    && (best == null
                            || isOlder(best.build(), candidate.build())
                            || (deb && best.build().equals(candidate.build())))) {
                best = candidate;
            }
        }
        return best;
    }

    /** Returns whether a build is known to be older than another. A build is named after the time when it was made. */
    public static boolean isOlder(String build, String other) {
        return build.matches("\\d{19}") && other.matches("\\d{19}") && build.compareTo(other) < 0;
    }

    /** Caches the checksum, so that the file is hashed once for all hosts. */
    synchronized String sha256() throws IOException {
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
                .matcher(TextDecoder.decode(content));
        if (line.find() && !line.group(1).equalsIgnoreCase(actual)) {
            throw new IOException(path + " does not match its checksum in " + sums + "; copy both files again");
        }
    }
}
