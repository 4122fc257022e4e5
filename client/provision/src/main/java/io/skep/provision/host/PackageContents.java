package io.skep.provision.host;

import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.zip.GZIPInputStream;
import org.apache.commons.compress.archivers.ar.ArArchiveInputStream;
import org.apache.commons.compress.archivers.tar.TarArchiveInputStream;
import org.apache.commons.compress.compressors.CompressorStreamFactory;

/**
 * The version and the requirements that are read from a package file of any release.
 *
 * @param glibc the oldest version that it runs with, or empty if unknown
 */
record PackageContents(SkepVersion version, String glibc) {
    static final PackageContents NONE = new PackageContents(new SkepVersion("", ""), "");

    private static final Pattern PROGRAM =
            Pattern.compile("(?:\\./)?(?:usr/lib/skep/packed|skep/program)/([\\w.+~-]+)/(.*)");
    private static final Pattern DAEMON_JAR = Pattern.compile("lib/daemon-(\\d.*)\\.jar");
    private static final Pattern DEBIAN_VERSION = Pattern.compile("(?m)^Version: ([\\d.]+~?)");
    private static final Pattern GLIBC_DEPENDENCY = Pattern.compile("(?m)^Depends:.*\\blibc6 \\(>= ([\\d.]+)");
    private static final Pattern GLIBC_SYMBOL = Pattern.compile("GLIBC_2\\.(\\d{1,4})");

    /** The linker puts the names of symbol versions before the code. */
    private static final int SYMBOL_BYTES_MAX = 1 << 20;

    static PackageContents ofDeb(InputStream in) throws IOException {
        ArArchiveInputStream members = new ArArchiveInputStream(in);
        String control = "";
        for (var member = members.getNextEntry(); member != null; member = members.getNextEntry()) {
            if (member.getName().startsWith("control.tar")) {
                control = controlFile(open(member.getName(), members));
            } else if (member.getName().startsWith("data.tar")) {
                String number = find(DEBIAN_VERSION, control).replace("~", "-SNAPSHOT");
                return new PackageContents(
                        new SkepVersion(number, firstBuild(open(member.getName(), members))),
                        find(GLIBC_DEPENDENCY, control));
            }
        }
        return NONE;
    }

    /** An archive declares nothing, so this reads the name of the daemon's jar and the symbols of the Java runtime. */
    static PackageContents ofArchive(InputStream in) throws IOException {
        SkepVersion version = NONE.version();
        int glibcMinor = 0;
        try (var entries = new TarArchiveInputStream(new GZIPInputStream(in, 1 << 16))) {
            for (var entry = entries.getNextEntry(); entry != null; entry = entries.getNextEntry()) {
                Matcher program = PROGRAM.matcher(entry.getName());
                if (!program.matches()) {
                    continue;
                }
                if (version.number().isEmpty()) {
                    version = new SkepVersion(find(DAEMON_JAR, program.group(2)), program.group(1));
                }
                if (program.group(2).matches("java/(bin/java|.*\\.so)")) {
                    glibcMinor = GLIBC_SYMBOL
                            .matcher(new String(entries.readNBytes(SYMBOL_BYTES_MAX), StandardCharsets.ISO_8859_1))
                            .results()
                            .mapToInt(symbol -> Integer.parseInt(symbol.group(1)))
                            .reduce(glibcMinor, Math::max);
                }
            }
        }
        return new PackageContents(version, glibcMinor == 0 ? "" : "2." + glibcMinor);
    }

    private static TarArchiveInputStream open(String name, InputStream in) throws IOException {
        return new TarArchiveInputStream(
                name.endsWith(".tar")
                        ? in
                        : new CompressorStreamFactory().createCompressorInputStream(new BufferedInputStream(in)));
    }

    private static String controlFile(TarArchiveInputStream entries) throws IOException {
        for (var entry = entries.getNextEntry(); entry != null; entry = entries.getNextEntry()) {
            if (entry.getName().matches("(\\./)?control")) {
                return new String(entries.readNBytes(1 << 16), StandardCharsets.UTF_8);
            }
        }
        return "";
    }

    private static String firstBuild(TarArchiveInputStream entries) throws IOException {
        for (var entry = entries.getNextEntry(); entry != null; entry = entries.getNextEntry()) {
            Matcher program = PROGRAM.matcher(entry.getName());
            if (program.matches()) {
                return program.group(1);
            }
        }
        return "";
    }

    private static String find(Pattern pattern, String text) {
        Matcher found = pattern.matcher(text);
        return found.find() ? found.group(1) : "";
    }
}
