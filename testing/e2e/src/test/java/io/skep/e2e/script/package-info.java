/** Runs short shell scripts, such as an owner would write, and checks the results that the manual promises. */
@NullMarked
package io.skep.e2e.script;

import org.jspecify.annotations.NullMarked;
