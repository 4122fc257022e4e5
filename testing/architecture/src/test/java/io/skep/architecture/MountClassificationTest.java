package io.skep.architecture;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.lang.classfile.ClassFile;
import java.lang.classfile.constantpool.MemberRefEntry;
import java.lang.classfile.constantpool.PoolEntry;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

/** Keeps {@code MountData} the only class that decides what a mount holds. */
final class MountClassificationTest {
    private static final Pattern RAW_ACCESS =
            Pattern.compile("io/skep/wire/Mount(\\$\\w+|OrBuilder)*\\.get(Type|DriverConfig)\\w*");

    private static final Set<String> READERS = Set.of(
            "MountData",
            // Who may mount it?
            "AuthorizedView",
            "MountPolicy",
            // Is the spec valid?
            "AdoptionCheck",
            "ServiceTemplateValidator",
            "ServiceValidation",
            "VolumeLabels",
            // Can a node mount it?
            "BindSources",
            "NodeFilters",
            "NodeRequirement",
            "WindowsLimit",
            "WindowsWarnings",
            // Which name does it use? Its package comes before that of MountData.
            "RenamedVolumes");

    @Test
    void noOtherClassReadsTheTypeOrDriverOfAMount() throws IOException {
        Set<String> readers = new TreeSet<>();
        for (String module : List.of("cluster/control", "server/backup")) {
            for (Path file : Project.files(Project.ROOT.resolve(module).resolve("target/classes"), ".class")) {
                for (PoolEntry entry : ClassFile.of().parse(file).constantPool()) {
                    if (entry instanceof MemberRefEntry member
                            && RAW_ACCESS
                                    .matcher(member.owner().asInternalName() + "."
                                            + member.name().stringValue())
                                    .matches()) {
                        readers.add(String.valueOf(file.getFileName()).split("[$.]", 2)[0]);
                    }
                }
            }
        }
        assertThat(readers)
                .as("ask MountData.of(mount) what a mount holds")
                .contains("MountData")
                .isSubsetOf(READERS);
    }
}
