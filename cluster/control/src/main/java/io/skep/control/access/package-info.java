/** Who may do what through the API: decided from the rules in the state, without input or output. */
@NullMarked
package io.skep.control.access;

import org.jspecify.annotations.NullMarked;
