-- `ts_headline` in fragments, and over the strings of a document.
CREATE TABLE notes AS SELECT 'The ferry leaves the harbour at dawn, and a few gulls follow it out to sea. By noon the wind has '
    'turned, so that the old ferry must wait behind the island until evening. Nobody on board minds; the cook, who has fed gulls '
    'for 20 years, serves soup, and the harbour lights come into view shortly before midnight.'::text AS body;
SELECT words, options, ts_headline('english', body, to_tsquery('english', words), options)
  FROM notes, unnest(ARRAY['ferry', 'gulls | harbour', 'ferry & soup', 'old <-> ferry', 'whale']) words,
       unnest(ARRAY['MaxFragments=1', 'MaxFragments=2, MaxWords=6, MinWords=2', 'MaxFragments=5, MaxWords=9, MinWords=3, FragmentDelimiter=|']) options
 ORDER BY 1, 2;
SELECT ts_headline('english', '{"ferry": ["two ferries", 1.50, null], "b": {"c": "a gull"}}'::jsonb, to_tsquery('english', 'ferry')),
       ts_headline('{"ferry": ["two ferries", 1.50, null]}'::json, to_tsquery('ferry'), 'StartSel=[, StopSel=]'),
       ts_headline('a ferry', to_tsquery('ferry'));

-- Values of options stand in either kind of quotes, as Django sends them.
SELECT ts_headline('english', 'big cats', 'cat', options) FROM unnest(ARRAY[
    $$StartSel='<b>', StopSel='</b>', MaxWords='10', MinWords="2"$$, $$StartSel="<span class=""a"">",StopSel = 'it''s, '$$,
    $$"StartSel"=E'\\' StopSel=''$$]) options;
SELECT ts_headline('english', 'big cats', 'cat', $$StartSel='<b>$$);
SELECT ts_headline('english', 'big cats', 'cat', 'StartSel=');
