/** Types and queries shared by the leader's commands and control loops. */
@NullMarked
package io.skep.control.model;

import org.jspecify.annotations.NullMarked;
