//! The names of conditions (PostgreSQL's appendix A), as EXCEPTION and RAISE use them.

use std::collections::BTreeSet;

use parking_lot::Mutex;

use crate::error::{Result, SqlError, SqlState};

/// In order of the names. Where two codes have one name, the error is meant.
#[rustfmt::skip]
const CONDITIONS: &[(&str, &str)] = &[
    ("active_sql_transaction", "25001"), ("admin_shutdown", "57P01"), ("ambiguous_alias", "42P09"),
    ("ambiguous_column", "42702"), ("ambiguous_function", "42725"), ("ambiguous_parameter", "42P08"),
    ("array_subscript_error", "2202E"), ("assert_failure", "P0004"), ("bad_copy_file_format", "22P04"),
    ("branch_transaction_already_active", "25002"), ("cannot_coerce", "42846"), ("cannot_connect_now", "57P03"),
    ("cant_change_runtime_param", "55P02"), ("cardinality_violation", "21000"), ("case_not_found", "20000"),
    ("character_not_in_repertoire", "22021"), ("check_violation", "23514"), ("collation_mismatch", "42P21"),
    ("config_file_error", "F0000"), ("configuration_limit_exceeded", "53400"), ("connection_does_not_exist", "08003"),
    ("connection_exception", "08000"), ("connection_failure", "08006"), ("containing_sql_not_permitted", "38001"),
    ("crash_shutdown", "57P02"), ("data_corrupted", "XX001"), ("data_exception", "22000"), ("database_dropped", "57P04"),
    ("datatype_mismatch", "42804"), ("datetime_field_overflow", "22008"), ("deadlock_detected", "40P01"),
    ("dependent_objects_still_exist", "2BP01"), ("dependent_privilege_descriptors_still_exist", "2B000"),
    ("deprecated_feature", "01P01"), ("diagnostics_exception", "0Z000"), ("disk_full", "53100"), ("division_by_zero", "22012"),
    ("duplicate_alias", "42712"), ("duplicate_column", "42701"), ("duplicate_cursor", "42P03"), ("duplicate_database", "42P04"),
    ("duplicate_file", "58P02"), ("duplicate_function", "42723"), ("duplicate_json_object_key_value", "22030"),
    ("duplicate_object", "42710"), ("duplicate_prepared_statement", "42P05"), ("duplicate_schema", "42P06"),
    ("duplicate_table", "42P07"), ("dynamic_result_sets_returned", "0100C"), ("error_in_assignment", "22005"),
    ("escape_character_conflict", "2200B"), ("event_trigger_protocol_violated", "39P03"), ("exclusion_violation", "23P01"),
    ("external_routine_exception", "38000"), ("external_routine_invocation_exception", "39000"),
    ("fdw_column_name_not_found", "HV005"), ("fdw_dynamic_parameter_value_needed", "HV002"), ("fdw_error", "HV000"),
    ("fdw_function_sequence_error", "HV010"), ("fdw_inconsistent_descriptor_information", "HV021"),
    ("fdw_invalid_attribute_value", "HV024"), ("fdw_invalid_column_name", "HV007"), ("fdw_invalid_column_number", "HV008"),
    ("fdw_invalid_data_type", "HV004"), ("fdw_invalid_data_type_descriptors", "HV006"),
    ("fdw_invalid_descriptor_field_identifier", "HV091"), ("fdw_invalid_handle", "HV00B"),
    ("fdw_invalid_option_index", "HV00C"), ("fdw_invalid_option_name", "HV00D"), ("fdw_invalid_string_format", "HV00A"),
    ("fdw_invalid_string_length_or_buffer_length", "HV090"), ("fdw_invalid_use_of_null_pointer", "HV009"),
    ("fdw_no_schemas", "HV00P"), ("fdw_option_name_not_found", "HV00J"), ("fdw_out_of_memory", "HV001"),
    ("fdw_reply_handle", "HV00K"), ("fdw_schema_not_found", "HV00Q"), ("fdw_table_not_found", "HV00R"),
    ("fdw_too_many_handles", "HV014"), ("fdw_unable_to_create_execution", "HV00L"), ("fdw_unable_to_create_reply", "HV00M"),
    ("fdw_unable_to_establish_connection", "HV00N"), ("feature_not_supported", "0A000"), ("floating_point_exception", "22P01"),
    ("foreign_key_violation", "23503"), ("function_executed_no_return_statement", "2F005"), ("generated_always", "428C9"),
    ("grouping_error", "42803"), ("held_cursor_requires_same_isolation_level", "25008"),
    ("idle_in_transaction_session_timeout", "25P03"), ("idle_session_timeout", "57P05"), ("implicit_zero_bit_padding", "01008"),
    ("in_failed_sql_transaction", "25P02"), ("inappropriate_access_mode_for_branch_transaction", "25003"),
    ("inappropriate_isolation_level_for_branch_transaction", "25004"), ("indeterminate_collation", "42P22"),
    ("indeterminate_datatype", "42P18"), ("index_corrupted", "XX002"), ("indicator_overflow", "22022"),
    ("insufficient_privilege", "42501"), ("insufficient_resources", "53000"), ("integrity_constraint_violation", "23000"),
    ("internal_error", "XX000"), ("interval_field_overflow", "22015"), ("invalid_argument_for_logarithm", "2201E"),
    ("invalid_argument_for_nth_value_function", "22016"), ("invalid_argument_for_ntile_function", "22014"),
    ("invalid_argument_for_power_function", "2201F"), ("invalid_argument_for_sql_json_datetime_function", "22031"),
    ("invalid_argument_for_width_bucket_function", "2201G"), ("invalid_authorization_specification", "28000"),
    ("invalid_binary_representation", "22P03"), ("invalid_catalog_name", "3D000"),
    ("invalid_character_value_for_cast", "22018"), ("invalid_column_definition", "42611"),
    ("invalid_column_reference", "42P10"), ("invalid_cursor_definition", "42P11"), ("invalid_cursor_name", "34000"),
    ("invalid_cursor_state", "24000"), ("invalid_database_definition", "42P12"), ("invalid_datetime_format", "22007"),
    ("invalid_escape_character", "22019"), ("invalid_escape_octet", "2200D"), ("invalid_escape_sequence", "22025"),
    ("invalid_foreign_key", "42830"), ("invalid_function_definition", "42P13"), ("invalid_grant_operation", "0LP01"),
    ("invalid_grantor", "0L000"), ("invalid_indicator_parameter_value", "22010"), ("invalid_json_text", "22032"),
    ("invalid_locator_specification", "0F001"), ("invalid_name", "42602"), ("invalid_object_definition", "42P17"),
    ("invalid_parameter_value", "22023"), ("invalid_password", "28P01"), ("invalid_preceding_or_following_size", "22013"),
    ("invalid_prepared_statement_definition", "42P14"), ("invalid_recursion", "42P19"), ("invalid_regular_expression", "2201B"),
    ("invalid_role_specification", "0P000"), ("invalid_row_count_in_limit_clause", "2201W"),
    ("invalid_row_count_in_result_offset_clause", "2201X"), ("invalid_savepoint_specification", "3B001"),
    ("invalid_schema_definition", "42P15"), ("invalid_schema_name", "3F000"), ("invalid_sql_json_subscript", "22033"),
    ("invalid_sql_statement_name", "26000"), ("invalid_sqlstate_returned", "39001"), ("invalid_table_definition", "42P16"),
    ("invalid_tablesample_argument", "2202H"), ("invalid_tablesample_repeat", "2202G"),
    ("invalid_text_representation", "22P02"), ("invalid_time_zone_displacement_value", "22009"),
    ("invalid_transaction_initiation", "0B000"), ("invalid_transaction_state", "25000"),
    ("invalid_transaction_termination", "2D000"), ("invalid_use_of_escape_character", "2200C"),
    ("invalid_xml_comment", "2200S"), ("invalid_xml_content", "2200N"), ("invalid_xml_document", "2200M"),
    ("invalid_xml_processing_instruction", "2200T"), ("io_error", "58030"), ("locator_exception", "0F000"),
    ("lock_file_exists", "F0001"), ("lock_not_available", "55P03"), ("modifying_sql_data_not_permitted", "2F002"),
    ("more_than_one_sql_json_item", "22034"), ("most_specific_type_mismatch", "2200G"), ("name_too_long", "42622"),
    ("no_active_sql_transaction", "25P01"), ("no_active_sql_transaction_for_branch_transaction", "25005"),
    ("no_additional_dynamic_result_sets_returned", "02001"), ("no_data", "02000"), ("no_data_found", "P0002"),
    ("no_sql_json_item", "22035"), ("non_numeric_sql_json_item", "22036"), ("non_unique_keys_in_a_json_object", "22037"),
    ("nonstandard_use_of_escape_character", "22P06"), ("not_an_xml_document", "2200L"), ("not_null_violation", "23502"),
    ("null_value_eliminated_in_set_function", "01003"), ("null_value_no_indicator_parameter", "22002"),
    ("null_value_not_allowed", "22004"), ("numeric_value_out_of_range", "22003"), ("object_in_use", "55006"),
    ("object_not_in_prerequisite_state", "55000"), ("operator_intervention", "57000"), ("out_of_memory", "53200"),
    ("plpgsql_error", "P0000"), ("privilege_not_granted", "01007"), ("privilege_not_revoked", "01006"),
    ("program_limit_exceeded", "54000"), ("prohibited_sql_statement_attempted", "2F003"), ("protocol_violation", "08P01"),
    ("query_canceled", "57014"), ("raise_exception", "P0001"), ("read_only_sql_transaction", "25006"),
    ("reading_sql_data_not_permitted", "2F004"), ("reserved_name", "42939"), ("restrict_violation", "23001"),
    ("savepoint_exception", "3B000"), ("schema_and_data_statement_mixing_not_supported", "25007"),
    ("sequence_generator_limit_exceeded", "2200H"), ("serialization_failure", "40001"),
    ("singleton_sql_json_item_required", "22038"), ("snapshot_too_old", "72000"), ("sql_json_array_not_found", "22039"),
    ("sql_json_item_cannot_be_cast_to_target_type", "2203G"), ("sql_json_member_not_found", "2203A"),
    ("sql_json_number_not_found", "2203B"), ("sql_json_object_not_found", "2203C"), ("sql_json_scalar_required", "2203F"),
    ("sql_routine_exception", "2F000"), ("sql_statement_not_yet_complete", "03000"),
    ("sqlclient_unable_to_establish_sqlconnection", "08001"), ("sqlserver_rejected_establishment_of_sqlconnection", "08004"),
    ("srf_protocol_violated", "39P02"), ("stacked_diagnostics_accessed_without_active_handler", "0Z002"),
    ("statement_completion_unknown", "40003"), ("statement_too_complex", "54001"), ("string_data_length_mismatch", "22026"),
    ("string_data_right_truncation", "22001"), ("substring_error", "22011"), ("syntax_error", "42601"),
    ("syntax_error_or_access_rule_violation", "42000"), ("system_error", "58000"), ("too_many_arguments", "54023"),
    ("too_many_columns", "54011"), ("too_many_connections", "53300"), ("too_many_json_array_elements", "2203D"),
    ("too_many_json_object_members", "2203E"), ("too_many_rows", "P0003"),
    ("transaction_integrity_constraint_violation", "40002"), ("transaction_resolution_unknown", "08007"),
    ("transaction_rollback", "40000"), ("trigger_protocol_violated", "39P01"), ("triggered_action_exception", "09000"),
    ("triggered_data_change_violation", "27000"), ("trim_error", "22027"), ("undefined_column", "42703"),
    ("undefined_file", "58P01"), ("undefined_function", "42883"), ("undefined_object", "42704"),
    ("undefined_parameter", "42P02"), ("undefined_table", "42P01"), ("unique_violation", "23505"),
    ("unsafe_new_enum_value_usage", "55P04"), ("unterminated_c_string", "22024"), ("untranslatable_character", "22P05"),
    ("warning", "01000"), ("windowing_error", "42P20"), ("with_check_option_violation", "44000"),
    ("wrong_object_type", "42809"), ("zero_length_character_string", "2200F"),
];

/// The SQLSTATE of a condition.
pub fn code(name: &str) -> Option<&'static str> {
    CONDITIONS.binary_search_by(|(known, _)| (*known).cmp(name)).ok().map(|at| CONDITIONS[at].1)
}

/// Codes that are in nobody's list are kept for ever, as those of the list are: no more than so many.
const OWN_CODES_MAX: usize = 4096;

static OWN_CODES: Mutex<BTreeSet<&'static str>> = Mutex::new(BTreeSet::new());

/// An SQLSTATE that a user has made up, or one of the list.
pub fn state(code: &str) -> Result<SqlState> {
    if let Some((_, known)) = CONDITIONS.iter().find(|(_, known)| *known == code) {
        return Ok(SqlState(known));
    }
    if code.len() != 5 || !code.bytes().all(|byte| byte.is_ascii_digit() || byte.is_ascii_uppercase()) {
        return Err(SqlError::new(SqlState::SYNTAX_ERROR, "invalid SQLSTATE code"));
    }
    let mut own = OWN_CODES.lock();
    if let Some(known) = own.get(code) {
        return Ok(SqlState(known));
    }
    if own.len() >= OWN_CODES_MAX {
        return Err(SqlError::new(SqlState::PROGRAM_LIMIT_EXCEEDED, "too many different SQLSTATE codes"));
    }
    let kept: &'static str = Box::leak(code.to_owned().into_boxed_str());
    own.insert(kept);
    Ok(SqlState(kept))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_in_order() {
        assert!(CONDITIONS.is_sorted());
        assert_eq!(code("unique_violation"), Some("23505"));
        assert_eq!(code("string_data_right_truncation"), Some("22001"));
    }

    #[test]
    fn codes_may_be_made_up() {
        assert_eq!(state("U0001").expect("a code"), state("U0001").expect("the same"));
        assert!(state("u0001").is_err());
    }
}
