/** Linux system calls that the JDK lacks, and basic facts about the host. */
@NullMarked
package io.skep.linux;

import org.jspecify.annotations.NullMarked;
