/** Validation and execution of the commands that change the cluster state. */
@NullMarked
package io.skep.control.command;

import org.jspecify.annotations.NullMarked;
